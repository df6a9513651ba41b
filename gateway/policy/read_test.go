package policy

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/underlay/underlay/test/fuzztest"
)

// The rules of a list are in force, whatever comes before them. Each fault is reported with its
// line.
func TestRulesAfterAnyText(t *testing.T) {
	a, b := rawCID("a"), rawCID("b")
	listed := "/ipfs/" + a.String() + "\n//" + hexHash(b.Hash().B58String()) + "\n"
	for name, test := range map[string]struct {
		above  string
		faults []int
	}{
		"colon": {"version: 1\nname: ours\ndescription: Phishing: reported by " +
			"users\n---\n", []int{3}},
		"at sign": {"author: @abuse\nname: ours\n---\n", []int{1}},
		"Latin-1": {"name: ours\nauthor: M\xfcller\n---\n", []int{2}},
		"two faults": {"name: [\n# a comment\nauthor: @abuse\n  and others\nversion: " +
			"1\n---\n", []int{1, 3}},
		"tab":             {"\tname: ours\n---\n", []int{1}},
		"wrong type":      {"version: one\n---\n", []int{1}},
		"unknown version": {"name: ours\nversion: 2\n---\n", []int{2}},
		"text":            {"Dear colleagues,\nthis is our list.\n\n", []int{1, 2}},
		"no separator": {"version: 1\nname: ours\nauthor: us\ndescription: all\n",
			[]int{1, 2, 3, 4}},
		"separator above":         {"---\nversion: 1\nname: ours\nauthor: us\n---\n", nil},
		"space behind separator":  {"version: 1\nname: ours\nauthor: us\n--- \n", nil},
		"Windows":                 {"version: 1\r\nname: ours\r\n---\r\n", nil},
		"byte-order mark":         {"\ufeff", nil},
		"byte-order mark, header": {"\ufeffversion: 1\n---\n", nil},
		"mark where lists join":   {"/ipfs/" + rawCID("c").String() + "\n\ufeff", nil},
		"lists joined": {"/ipfs/" + rawCID("c").String() + "\nversion: 1\nname: " +
			"ours\nauthor: us\n---\n", nil},
		"a very long line": {"/ipfs/" + strings.Repeat("x", 3<<20) + "\n", []int{1}},
		"a very long header": {"name: ours\nauthor: " + strings.Repeat("x", 2<<20) + "\n---\n",
			[]int{1, 2}},
		"a rule in an odd header":  {"/ipfs/nothing\nname: ours\n---\n", []int{1}},
		"path in the description":  {"description: |\n  all of\n  /ipfs/nothing\n---\n", nil},
		"exemption of another one": {"name: a: b\n---\n+//" + hexHash("another") + "\n", []int{1}},
	} {
		l, err := readList("list", []byte(test.above+listed))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		r := &rules{lists: []*list{l}}
		if !r.block(a).Denied || !r.block(b).Denied {
			t.Errorf("%s: a rule is not in force", name)
		}
		var lines []int
		for _, f := range l.invalid {
			lines = append(lines, f.line)
		}
		if !slices.Equal(lines, test.faults) || l.faults != len(lines) {
			t.Errorf("%s: %d faults: %v, want lines %v", name, l.faults, l.invalid, test.faults)
		}
	}
}

// A faulty field of a header does not invalidate the hints.
func TestHintsOfFaultyHeader(t *testing.T) {
	c := rawCID("a")
	l, err := readList("list", []byte("description: a: b\nhints:\n  gateway_status: 451\n---\n/ipfs/"+
		c.String()+"\n"))
	if err != nil {
		t.Fatal(err)
	}
	if v := (&rules{lists: []*list{l}, status: 410}).block(c); v.Status != legal {
		t.Errorf("the status is %d", v.Status)
	}
}

// Programs on Windows write UTF-16.
func TestListInUTF16(t *testing.T) {
	c := rawCID("a")
	little, big := []byte{0xff, 0xfe}, []byte{0xfe, 0xff}
	for _, unit := range utf16.Encode([]rune("version: 1\r\n---\r\n/ipfs/" + c.String() + "\r\n")) {
		little = append(little, byte(unit), byte(unit>>8))
		big = append(big, byte(unit>>8), byte(unit))
	}
	for _, data := range [][]byte{little, big} {
		l, err := readList("list", data)
		if err != nil || !(&rules{lists: []*list{l}}).block(c).Denied {
			t.Errorf("the rule is not in force: %v", err)
		}
	}
}

// FuzzReadList puts any text before a rule.
func FuzzReadList(f *testing.F) {
	for _, above := range []string{"name: a\n---", "\ufeff", "---", "a: [\n\n---\nb\n", "+//x\n//",
		"/*", "\xff\xfe"} {
		fuzztest.Add(f, []byte(above))
	}
	c := rawCID("denied")
	f.Fuzz(func(t *testing.T, above []byte) {
		if bytes.HasPrefix(above, []byte{0xff, 0xfe}) || bytes.HasPrefix(above, []byte{0xfe, 0xff}) {
			return // the whole list is then UTF-16
		}
		l, err := readList("list", fmt.Appendf(above, "\n/ipfs/%s\n", c))
		if err != nil {
			t.Fatal(err)
		}
		if !(&rules{lists: []*list{l}}).block(c).Denied {
			t.Error("the rule is not in force")
		}
	})
}

// A fault is logged with its file and line.
func TestFaultsAreLogged(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ours.deny")
	write(t, file, "name: ours\nauthor: @abuse\n---\n/ipfs/"+rawCID("a").String()+"\nnonsense\n")
	var log bytes.Buffer
	p := Open(Options{Dirs: []string{filepath.Dir(file)},
		Logger: slog.New(slog.NewTextHandler(&log, nil))})
	for _, line := range []string{":2", ":5"} {
		if !strings.Contains(log.String(), file+line) {
			t.Errorf("%s%s is not in the log:\n%s", file, line, &log)
		}
	}
	if p.Faults() != 2 {
		t.Errorf("%d faults, want 2", p.Faults())
	}
}

// A list stays in force when its next version cannot be read, also after a restart.
func TestBrokenFileAfterStart(t *testing.T) {
	a := "/ipfs/" + rawCID("a").String()
	for name, breakIt := range map[string]func(file string) error{
		"page": func(file string) error {
			return os.WriteFile(file, []byte("<html>\n<p>Not found\n"), 0o600)
		},
		"no file": func(file string) error { return os.Symlink(file+".missing", file) },
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "ours.deny")
			o := Options{Dirs: []string{filepath.Dir(file)}, CopyDir: t.TempDir()}
			write(t, file, a+"\n")
			running := Open(o)
			if err := os.Remove(file); err != nil {
				t.Fatal(err)
			}
			if err := breakIt(file); err != nil {
				t.Fatal(err)
			}
			running.dirs[0].scan(false)
			running.dirs[0].scan(false)
			running.rebuildRules()
			started := Open(o)
			for when, p := range map[string]*Policy{"while it runs": running, "after a start": started} {
				if !p.denies(t, a) || p.Faults() != 1 {
					t.Errorf("%s: denied: %t, %d faults", when, p.denies(t, a), p.Faults())
				}
			}
			if err := os.Remove(file); err != nil {
				t.Fatal(err)
			}
			started.dirs[0].scan(false)
			started.rebuildRules()
			write(t, file, "<html>\n")
			if started.denies(t, a) || Open(o).denies(t, a) {
				t.Error("a removed list is in force")
			}
		})
	}
}
