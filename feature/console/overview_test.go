package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	wire "github.com/underlay/underlay/api"
)

// Names of peers are escaped.
func TestOverviewShowsNamesAsText(t *testing.T) {
	const hostile = `"><script src=//evil.example></script><!--`
	peer := wire.PeerOverview{Vitals: wire.Vitals{ID: `x" onclick="y`, Name: hostile, Version: hostile,
		Tags: map[string]string{"zone": hostile}}}
	w := get(newConsole(t, &fake{overview: wire.Overview{
		Leader: peer.ID, Asked: peer.ID, Peers: []wire.PeerOverview{peer},
		Alerts: []wire.Alert{{Grave: true, Text: hostile}},
	}}), "/ui/")
	page := w.Body.String()
	if strings.Contains(page, "<script src=//") || strings.Contains(page, `" onclick="`) ||
		strings.Contains(page, "<!--") {
		t.Errorf("a name has become markup:\n%s", page)
	}
	if strings.Count(page, "&lt;script src=//evil.example&gt;") < 4 {
		t.Errorf("the names are not shown:\n%s", page)
	}
}

// Without a leader, the overview shows the last known state of all peers.
func TestOverviewWithoutLeader(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	here := wire.PeerOverview{Seen: now, Vitals: wire.Vitals{
		ID: "a", Name: "here", Consensus: wire.ConsensusVitals{Voter: true},
		Disk: wire.DiskVitals{Used: 1 << 30,
			Free: 3 << 30, FullIn: 12 * 24 * 3600},
		Memory: wire.MemoryVitals{Used: 64 << 20, Limit: 1 << 30}, Pins: wire.PinVitals{Total: 1234567,
			Failed: 2},
	}}
	away := wire.PeerOverview{Vitals: wire.Vitals{ID: "b", Name: "away"}, Error: "no route",
		Seen: now.Add(-90 * time.Second)}
	w := get(newConsole(t, &fake{overview: wire.Overview{
		At: now, Asked: "a", Term: 7, Pins: 1234567, Peers: []wire.PeerOverview{here, away},
		Alerts:  []wire.Alert{{Grave: true, Text: "Peer away does not answer.", Since: away.Seen}},
		Verdict: wire.Verdict{Grade: wire.Bad, Text: "Nothing can be changed."},
	}}), "/ui/")
	if w.Code != http.StatusOK {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	for _, want := range []string{
		"1 of 2 peers answer. There is no leader.",
		"<strong>Peer away does not answer.</strong> Last answer: 1m ago.", "1.0 GiB of 4.0 GiB",
		"64.0 MiB of 1.0 GiB", "1\u202f234\u202f567", `<span class="badge bad">does not answer</span>`,
		"Full in 12 days at the current rate", `<rect width="25"`, "Nothing can be changed.",
	} {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("the page does not say %q:\n%s", want, w.Body)
		}
	}
}
