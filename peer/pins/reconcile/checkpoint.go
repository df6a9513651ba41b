package reconcile

import (
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// Checkpoint lists all CIDs whose local pins differed from the pinset at a clean stop. It is valid
// only if the caller proves that neither the state nor the local pins have been opened since.
type Checkpoint struct {
	Unsettled []clusterapi.Cid
}

// Checkpoint returns the checkpoint for the next start, or nil if that start must compare all pins.
// Call it when Serve has returned, and the pinset and the node are closed.
func (r *Reconciler) Checkpoint() *Checkpoint {
	// A request holds the CID's lock from its local pin until the commit has ended.
	if r.pins.HasLockedCids() {
		return nil
	}
	cids, complete := r.unsettledCids(anyStatus)
	if !complete {
		return nil
	}
	for _, c := range r.surplus.list() {
		cids = append(cids, clusterapi.NewCid(c))
	}
	return &Checkpoint{Unsettled: cids}
}

// firstScan returns the scan for the start. With a checkpoint, that scan compares only its CIDs and
// those that have changed since. Call firstScan before any change is taken from the feed.
func (r *Reconciler) firstScan(ctx context.Context) func(context.Context) error {
	from, since := r.checkpoint, r.feed.UnhandledChanges()
	r.checkpoint = nil
	if since.All {
		// The first scan covers this change, for which follow would request a second one. Next does not
		// wait here, and follow reports a failure of the feed.
		_, _ = r.feed.Next(ctx)
	}
	if from == nil || since.All {
		return r.scan
	}
	return func(ctx context.Context) error {
		for page := range slices.Chunk(append(from.Unsettled, since.CIDs...), scanPage) {
			if err := r.scanCids(ctx, page); err != nil {
				return err
			}
		}
		return nil
	}
}

// scanCids is scanPins for CIDs, which need not be in the pinset.
func (r *Reconciler) scanCids(ctx context.Context, cids []clusterapi.Cid) error {
	var pins []clusterapi.Pin
	for _, c := range cids {
		pin, _, err := r.wanted(ctx, c.Cid)
		switch {
		case err != nil:
			return err
		case pin.Defined():
			pins = append(pins, pin)
		default:
			if err := r.enqueueScanned(ctx, c.Cid); err != nil {
				return err
			}
		}
	}
	return r.scanPins(ctx, pins)
}
