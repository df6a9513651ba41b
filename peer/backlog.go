package peer

import (
	"context"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// Totals counts the pins of the applied state by their holders. counted is false while the initial
// count is still running.
func (a API) Totals() (_ pinset.Totals, counted bool) { return a.peer.consensus.Totals() }

// AppliedEntry returns a pin of the applied state, whoever owns it.
func (a API) AppliedEntry(ctx context.Context, c api.Cid) (pinset.Entry, error) {
	return a.peer.consensus.Local().Entry(ctx, c)
}

// BacklogAt waits until this peer has applied the log entry index, and returns the pins that it
// lacks.
func (a API) BacklogAt(ctx context.Context, index uint64) (reconcile.Backlog, error) {
	p := a.peer
	if err := p.consensus.WaitApplied(ctx, index); err != nil {
		return reconcile.Backlog{}, fmt.Errorf("wait for log entry %d: %w", index, err)
	}
	return p.reconciler.Backlog(ctx, p.consensus.Unhandled())
}
