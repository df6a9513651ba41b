package members

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

func TestOutageLogRecordsAbsences(t *testing.T) {
	path := filepath.Join(t.TempDir(), "outages.json")
	start := time.Now().Truncate(time.Second).UTC()
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	l := open(t, path, at(0))
	for second := range 60 {
		var away []string
		if second >= 10 && second < 30 {
			away = append(away, "b")
		}
		if second == 12 || second >= 40 && second < 44 { // too short
			away = append(away, "")
		}
		if second >= 50 {
			away = append(away, "c")
		}
		testkit.Must(t, l.Note(at(second), away))
	}
	want := []api.Outage{{Peer: "b", From: at(10), To: at(30)}, {Peer: "c", From: at(50)}}
	if got := l.All(); !slices.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}

	// This peer was down for a minute and did not watch c.
	testkit.Must(t, os.Chtimes(path, at(60), at(60)))
	want[1].To = at(60)
	want = append(want, api.Outage{Peer: "self", From: at(60), To: at(120)})
	got := open(t, path, at(120)).All()
	if !slices.EqualFunc(got, want, func(a, b api.Outage) bool {
		return a.Peer == b.Peer && a.From.Equal(b.From) && a.To.Equal(b.To)
	}) {
		t.Errorf("after the start: got %v, want %v", got, want)
	}
}

func open(t *testing.T, path string, now time.Time) *OutageLog {
	t.Helper()
	l, err := OpenOutageLog(path, "self", now)
	testkit.Must(t, err)
	return l
}

// A peer starts although its log is damaged.
func TestDamagedOutageLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "outages.json")
	testkit.Must(t, os.WriteFile(path, []byte(`[{"peer": "b`), 0o600))
	if got := open(t, path, time.Now()).All(); len(got) > 0 {
		t.Errorf("it has %v", got)
	}
}

// A peer starts on a full disk, and saves its log when it can.
func TestUnwritableOutageLog(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "cluster")
	now := time.Now()
	l := open(t, filepath.Join(dir, "outages.json"), now)
	if err := l.Note(now, nil); err == nil {
		t.Error("the log was saved in a missing directory")
	}
	testkit.Must(t, os.Mkdir(dir, 0o700))
	if err := l.Note(now, nil); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "outages.json")); err != nil {
		t.Error(err)
	}
}

// The file has the form that earlier releases wrote.
func TestStoredOutages(t *testing.T) {
	const ended = `{"peer":"b","from":"2026-03-01T10:00:00Z","to":"2026-03-01T10:01:00Z"}`
	path := filepath.Join(t.TempDir(), "outages.json")
	testkit.Must(t, os.WriteFile(path, []byte("["+ended+"]"), 0o600))
	start := time.Date(2026, 3, 1, 11, 0, 0, 0, time.UTC)
	testkit.Must(t, os.Chtimes(path, start, start))
	l := open(t, path, start)
	for _, now := range []time.Time{start, start.Add(OutageGrace)} {
		testkit.Must(t, l.Note(now, []string{""}))
	}
	want := "[" + ended + `,{"peer":"","from":"2026-03-01T11:00:00Z"}]`
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("the file has %s, %v, want %s", got, err, want)
	}
}
