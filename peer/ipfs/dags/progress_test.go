package dags

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/loops"
)

// The loop of a walk hangs only if one visit takes too long, however long the walk takes.
func TestALongWalkShowsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var set loops.Set
		ctx, loop := loops.Start(loops.WithSet(t.Context(), &set), "test", loops.Quick)
		loop.Begin()
		var took time.Duration
		err := Walk(ctx, cid.Undef, func(cid.Cid) bool { return took < time.Hour },
			func(c cid.Cid) ([]cid.Cid, error) {
				took += time.Minute
				time.Sleep(took)
				if got := set.States()["test"].Hangs; got != (took > time.Duration(loops.Quick)) {
					t.Errorf("after a visit of %s: got a hang: %t", took, got)
				}
				return []cid.Cid{c}, nil
			})
		if err != nil {
			t.Error(err)
		}
	})
}
