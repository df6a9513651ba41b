package pins

import (
	"context"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/pins/holdings"
)

// awaitHolders returns the function that waits for the holders of a pin whose blocks are pinned
// here. If this peer is not a holder, the reconciler keeps its copy until the holders have theirs.
// claim has the options of the change that waits. The caller must not hold the node's pin lock
// during the wait.
func (p *Pinset) awaitHolders(pin, claim api.Pin, index uint64) func(context.Context) error {
	receipt := holdings.Receipt{Pin: pin, Index: index, Here: !pin.IsRemotePin(p.o.ID)}
	return func(ctx context.Context) error {
		return p.o.Holdings.WaitForCopies(ctx, receipt, p.copiesToAck(ctx, pin, claim))
	}
}

// copiesToAck returns the number of copies that acknowledge a claim on a pin. The holders that only
// a stricter claim asks for do not raise it.
func (p *Pinset) copiesToAck(ctx context.Context, pin, claim api.Pin) int {
	if !claim.Defined() || sameCopies(claim, pin) {
		return p.o.AckReplicas()
	}
	connected := 0
	for _, c := range p.o.Candidates(ctx) {
		if !pin.IsRemotePin(c.ID) {
			connected++
		}
	}
	low, high := claim.ReplicationFactorMin, claim.ReplicationFactorMax
	return min(p.o.AckReplicas(), max(1, low, min(high, connected)))
}
