package publicnet

import (
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestAnnouncersAfterAbsences(t *testing.T) {
	ranked := []peer.ID{"a", "b", "c", "d", "e"}
	for name, c := range map[string]struct {
		silent, want []peer.ID
		since        time.Duration
		review       bool
	}{
		"all present":           {nil, ranked[:2], lostAfter, false},
		"one restarts":          {ranked[:1], ranked[:2], lostAfter - 1, true},
		"both restart":          {ranked[:2], ranked[:2], awayAfter - 1, false},
		"both are away":         {ranked[:2], ranked[2:4], awayAfter, true},
		"one is lost":           {ranked[:1], ranked[1:3], lostAfter, true},
		"only one is left":      {ranked[:4], ranked[4:], awayAfter, true},
		"other holders are off": {ranked[2:], ranked[:2], lostAfter, true},
	} {
		var a absences
		began := time.Now()
		a.note(began, c.silent)
		review := a.note(began.Add(c.since), c.silent)
		if got := a.choose(ranked); !slices.Equal(got, c.want) || review != c.review {
			t.Errorf("%s: got %q and review %t, want %q and %t", name, got, review, c.want, c.review)
		}
		if a.note(began.Add(c.since), nil) || !slices.Equal(a.choose(ranked), ranked[:2]) {
			t.Errorf("%s: the members do not get their pins back", name)
		}
	}
}
