package pins

import (
	"context"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/holdings"
)

// awaitHolders returns the function that waits for the holders of a pin whose blocks are here. If
// this peer is not a holder, it keeps the blocks until the wait succeeds, and after a failed wait
// until another peer has them. The caller holds the node's pin lock, but not during the wait.
func (p *Pinset) awaitHolders(pin api.Pin, index uint64) func(context.Context) error {
	await := func(ctx context.Context, here bool) error {
		return p.o.Holdings.WaitForCopies(ctx, holdings.Receipt{Pin: pin, Index: index, Here: here},
			p.o.AckReplicas())
	}
	if !pin.IsRemotePin(p.o.ID) {
		return func(ctx context.Context) error { return await(ctx, true) }
	}
	release := p.o.Node.Hold(pin)
	return func(ctx context.Context) error {
		err := await(ctx, false)
		if err != nil {
			p.inDoubt.add(inDoubtPin{pin, time.Now(), release})
			return err
		}
		release()
		return nil
	}
}
