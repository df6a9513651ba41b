package pins

import (
	"context"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/pins/holdings"
)

// awaitHolders returns the function that waits for the holders of a pin whose blocks are pinned
// here. If this peer is not a holder, the reconciler keeps its copy until the holders have theirs.
// The caller must not hold the node's pin lock during the wait.
func (p *Pinset) awaitHolders(pin api.Pin, index uint64) func(context.Context) error {
	receipt := holdings.Receipt{Pin: pin, Index: index, Here: !pin.IsRemotePin(p.o.ID)}
	return func(ctx context.Context) error {
		return p.o.Holdings.WaitForCopies(ctx, receipt, p.o.AckReplicas())
	}
}
