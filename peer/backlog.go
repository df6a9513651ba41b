package peer

import (
	"context"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// Totals returns the number of pins for each set of holders, from this peer's copy of the pinset.
// counted is false while the pins are being counted: after the start, or after a snapshot's
// restore.
func (a API) Totals() (_ pinset.Totals, counted bool) { return a.peer.consensus.Totals() }

// AppliedEntry returns a pin from this peer's copy of the pinset, whichever account owns it.
func (a API) AppliedEntry(ctx context.Context, c clusterapi.Cid) (pinset.Entry, error) {
	return a.peer.consensus.Local().Entry(ctx, c)
}

// BacklogAt waits until this peer has applied the log up to the given index, and returns the pins
// that are assigned to this peer but not stored yet.
func (a API) BacklogAt(ctx context.Context, index uint64) (reconcile.Backlog, error) {
	p := a.peer
	if err := p.consensus.WaitApplied(ctx, index); err != nil {
		return reconcile.Backlog{}, fmt.Errorf("wait for log entry %d: %w", index, err)
	}
	return p.reconciler.Backlog(ctx, p.consensus.UnhandledChanges())
}
