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
		"all present":           {nil, ranked[:2], longAbsenceAfter, false},
		"one restarts":          {ranked[:1], ranked[:2], longAbsenceAfter - 1, true},
		"both restart":          {ranked[:2], ranked[:2], shortAbsenceAfter - 1, false},
		"both are away":         {ranked[:2], ranked[2:4], shortAbsenceAfter, true},
		"one is lost":           {ranked[:1], ranked[1:3], longAbsenceAfter, true},
		"only one is left":      {ranked[:4], ranked[4:], shortAbsenceAfter, true},
		"other holders are off": {ranked[2:], ranked[:2], longAbsenceAfter, true},
	} {
		var a absences
		began := time.Now()
		a.update(began, c.silent)
		review := a.update(began.Add(c.since), c.silent)
		if got := a.choose(ranked); !slices.Equal(got, c.want) || review != c.review {
			t.Errorf("%s: got %q and review %t, want %q and %t", name, got, review, c.want, c.review)
		}
		if a.update(began.Add(c.since), nil) || !slices.Equal(a.choose(ranked), ranked[:2]) {
			t.Errorf("%s: the members do not get their pins back", name)
		}
	}
}
