package moves

import (
	"bytes"
	"context"
	"fmt"
	"syscall"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/test/testkit"
)

// After a round, only its pin protects a block. Content that still needs its pin stays protected.
func TestRoundProtectsOnlyWhatIsNotPinned(t *testing.T) {
	t.Parallel()
	r, ctx := newIdleRig(t), operator(t)
	for name, c := range map[string]struct {
		root  func(leaf cid.Cid) cid.Cid
		entry pinlist.Entry
		stays bool
	}{
		"a pin that has left this peer": {root: func(c cid.Cid) cid.Cid { return c }},
		"a version of a name": {func(c cid.Cid) cid.Cid { return c },
			pinlist.Entry{Published: &pinlist.Published{Label: "site"}}, true},
		"a shard": {root: func(c cid.Cid) cid.Cid { return above(t, c).Cid() }, stays: true},
		"no root": {root: func(cid.Cid) cid.Cid { return cid.Undef }, stays: true},
	} {
		leaf, adoption := merkledag.NewRawNode([]byte(name)), newRun(r.Moves, move{})
		adoption.rounds = &rounds{ctx: ctx}
		testkit.Must(t, adoption.inRound(ctx, func(ctx context.Context, d *round) error {
			return adoption.readCAR(ctx, d, bytes.NewReader(carOf(c.root(leaf.Cid()), leaf)), c.entry)
		}))
		attempts := 0
		testkit.Must(t, adoption.inRoundWithRetry(ctx,
			func(context.Context, *round) error { // ends the round
				if attempts++; attempts == 1 {
					return fatalError{fmt.Errorf("store a block: %w", syscall.ENOSPC)}
				}
				return nil
			}))
		collected := func() bool {
			adoption.rounds.current.outOfSpace.Store(true) // a collection's own walk counts as a use
			testkit.Must(t, adoption.inRound(ctx, func(context.Context, *round) error { return nil }))
			_, err := r.peer.API().RepoGCLocal(ctx)
			testkit.Must(t, err)
			return !r.hasBlock(t, leaf.Cid().String())
		}
		if !c.stays {
			_, err := r.peer.Pinset().Unpin(ctx, clusterapi.NewCid(leaf.Cid()))
			testkit.Must(t, err)
			testkit.Eventually(t, noSpaceTimeout, name+" is collected", collected)
		} else if collected() {
			t.Errorf("%s was collected before its pin", name)
		}
		adoption.rounds.end()
	}
}
