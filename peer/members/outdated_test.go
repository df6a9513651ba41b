package members

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

// A member counts as able only if its greeting says so or, without one, its record.
func TestLacking(t *testing.T) {
	const id = peer.ID("b")
	oldHello, newHello := &Hello{Name: "old"}, &Hello{Name: "new", Privacy: true}
	oldRecord, newRecord := &member{Name: "old"}, &member{Name: "new", Privacy: true}
	for _, c := range []struct {
		hello  *Hello
		record *member
		want   string // empty: it is able
	}{
		{newHello, nil, ""}, {newHello, oldRecord, ""}, {nil, newRecord, ""},
		{oldHello, nil, "old"}, {oldHello, newRecord, "new"}, {nil, oldRecord, "old"},
		{nil, nil, id.String() + notHeardFrom},
	} {
		var r roster
		book := make(map[peer.ID]member)
		if c.hello != nil {
			r.note(id, *c.hello)
		}
		if c.record != nil {
			book[id] = *c.record
		}
		got := r.lacking([]peer.ID{id}, book, func(s greeting) bool { return s.Privacy },
			func(m member) bool { return m.Privacy })
		if got[id] != c.want || got.hasUnknown() != (c.hello == nil && c.record == nil) {
			t.Errorf("greeting %+v, record %+v: %v, want %q", c.hello, c.record, got, c.want)
		}
	}
}
