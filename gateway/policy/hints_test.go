package policy

import (
	"net/http"
	"strings"
	"testing"
)

// No word of a line is ignored: it belongs to the path, is a hint or a comment, or is a fault.
func TestWordsOfALine(t *testing.T) {
	c := rawCID("denied")
	spell := strings.NewReplacer("ROOT", "/ipfs/"+c.String(),
		"HASH", "//"+hexHash(c.Hash().B58String())).Replace
	for _, row := range []struct {
		list, denied, free string
		status, faults     int
	}{
		{"ROOT/my file.txt", "ROOT/my file.txt", "ROOT/my file", 410, 1},
		{"ROOT/my%20file.txt", "ROOT/my file.txt", "ROOT/my", 410, 0},
		{"ROOT/my  own\tfile", "ROOT/my  own\tfile", "ROOT/my own file", 410, 1},
		{"ROOT/at 9\u202fAM.png", "ROOT/at 9\u202fAM.png", "ROOT", 410, 1},
		{"ROOT/my folder/*", "ROOT/my folder/a", "ROOT/my/a", 410, 1},
		{"ROOT/my file gateway_status=451", "ROOT/my file", "ROOT", legal, 1},
		{"ROOT/a gateway_status:451 by:us", "ROOT/a", "ROOT", legal, 0},
		{"ROOT/a b=c.txt", "ROOT/a b=c.txt", "ROOT", 410, 0},
		{"ROOT/track #1.mp3", "ROOT/track #1.mp3", "ROOT", 410, 0},
		{"ROOT/a # since last week", "ROOT/a", "ROOT", 410, 0},
		{"ROOT/a since last week", "ROOT/a", "ROOT", 410, 1},
		{"ROOT/a 100%.txt", "ROOT/a", "ROOT", 410, 1},
		{"ROOT/c++.txt", "ROOT/c++.txt", "ROOT/c", 410, 0},
		{"ROOT/a+b", "ROOT/a b", "ROOT/a", 410, 0},
		{"ROOT /ipns/example.org", "ROOT", "/ipns/example.org", 410, 1},
		{"/ipns/example.org/my file", "/ipns/example.org/my file", "/ipns/example.org", 410, 1},
		{"/secret", "ROOT/secret", "ROOT/secrets", 410, 0},
		{"/my file", "ROOT/my file", "ROOT", 410, 1},
		{"/my%20file", "ROOT/my file", "ROOT/my", 410, 0},
		{"/my folder/*\n!/my%20folder/b", "ROOT/my folder/a", "ROOT/my folder/b", 410, 1},
		{"/*", "ROOT/a", "ROOT", 410, 0},
		{"ROOT/*\n!ROOT/my file\n!ROOT/a%20b", "ROOT/my file", "ROOT/a b", 410, 1},
		{"HASH reported today", "ROOT", "/ipns/example.org", 410, 1},
		{"HASH gateway_status:451", "ROOT", "/ipns/example.org", legal, 0},
	} {
		l, err := readList("list", []byte(spell(row.list)+"\n"))
		if err != nil {
			t.Fatalf("%q: %v", row.list, err)
		}
		r := &rules{lists: []*list{l}, status: http.StatusGone}
		denied, free := r.path(newPath(t, spell(row.denied))), r.path(newPath(t, spell(row.free)))
		if denied.Status != row.status || free.Denied || l.faults != row.faults {
			t.Errorf("%q: %q has the status %d, %q has %d; %d faults", row.list, row.denied,
				denied.Status, row.free, free.Status, l.faults)
		}
	}
}

// The cluster's own entries are not lines, so each has only one reading.
func TestEntriesAreLiteral(t *testing.T) {
	root := "/ipfs/" + rawCID("denied").String() + "/"
	names := []string{"a", "a b", "a+b", "a%20b", "a b=c", "a #b"}
	for _, name := range names {
		l, err := readEntries([]Entry{{Rule: root + name, Status: legal}})
		if err != nil || l.faults > 0 {
			t.Fatalf("%q: %v, %+v", name, err, l)
		}
		for _, asked := range names {
			if v := (&rules{lists: []*list{l}}).path(newPath(t, root+asked)); v.Denied != (asked == name) {
				t.Errorf("the entry %q denies %q: %t", name, asked, v.Denied)
			}
		}
	}
}
