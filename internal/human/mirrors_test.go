package human

import (
	"math"
	"testing"

	"github.com/underlay/underlay/api"
)

func TestMirrorTotals(t *testing.T) {
	piece := func(bytes uint64) api.PieceCount { return api.PieceCount{Pieces: 1, Bytes: bytes} }
	for want, totals := range map[string]api.MirrorTotals{
		"holds nothing of the source":         {},
		"holds 5 B (100%)":                    {Held: piece(5)},
		"holds 5 B of about 20 B (25%)":       {Held: piece(5), Missing: piece(15)},
		"holds 5 B of about 5 B (99%)":        {Held: piece(5), Missing: piece(0)},
		"holds 0 B of about 0 B (0%)":         {Missing: piece(0)},
		"holds 5 B of about 16384.0 PiB (0%)": {Held: piece(5), Missing: piece(math.MaxUint64)},
	} {
		if got := MirrorTotals(api.Mirror{MirrorTotals: totals}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	withHole := api.Mirror{MirrorTotals: api.MirrorTotals{Held: piece(5)},
		Holes: &api.MirrorHoles{Count: 1}}
	if got := MirrorShare(withHole); got != "99%" {
		t.Errorf("a mirror with a hole has the share %s", got)
	}
}
