package reconcile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

// dropTimeout bounds the requests about surplus copies before a collection. The copies that are not
// confirmed by then stay until a later one.
const dropTimeout = 3 * time.Second

// DropUnwanted removes every local pin that the applied state does not want on this peer, so that
// the next collection frees their blocks. The copy of an existing pin stays until enough holders
// confirm theirs.
func (r *Reconciler) DropUnwanted(ctx context.Context) error {
	if err := r.dropAllUnwanted(ctx); err != nil {
		return fmt.Errorf("drop local pins that the pinset does not want: %w", err)
	}
	return nil
}

func (r *Reconciler) dropAllUnwanted(ctx context.Context) error {
	var fetching []cid.Cid
	check := func(c cid.Cid) error {
		if r.surplus.has(c) { // dropSurplus checks surplus copies
			return nil
		}
		_, wanted, err := r.wanted(ctx, c)
		if wanted || err != nil {
			return err
		}
		if _, held := r.holds.Load(c); held {
			fetching = append(fetching, c)
		}
		return r.dropUnwanted(ctx, c)
	}
	if err := r.eachPossiblyUnwanted(ctx, check); err != nil {
		return err
	}
	r.awaitAttempts(ctx, fetching)
	return r.dropSurplus(ctx)
}

// eachPossiblyUnwanted calls f for the unsettled CIDs, or for all local pins if those are unknown.
func (r *Reconciler) eachPossiblyUnwanted(ctx context.Context, f func(cid.Cid) error) error {
	unsettled, complete := r.unsettledCids(anyStatus)
	if complete {
		for _, c := range unsettled {
			if err := f(c.Cid); err != nil {
				return err
			}
		}
		return nil
	}
	// Check the pending CIDs first. An attempt may have read a pin before its removal, and not pinned
	// it yet.
	for _, c := range r.pendingCids() {
		if err := f(c); err != nil {
			return err
		}
	}
	return r.pins.Each(ctx, func(c cid.Cid, _ clusterapi.IPFSPinStatus) error { return f(c) })
}

// awaitAttempts gives running fetches the time to notice that their pins are gone. Their last
// blocks would otherwise outlast the collection.
func (r *Reconciler) awaitAttempts(ctx context.Context, cids []cid.Cid) {
	ctx, cancel := context.WithTimeout(ctx, dropTimeout)
	defer cancel()
	for slices.ContainsFunc(cids, r.busy) && syncs.Sleep(ctx, successorPoll) {
	}
}

// EachPendingPin lists the pins that belong on this peer and have no local pin yet, such as
// restored ones. Their blocks may be here already, and nowhere else. It leaves out pins that have
// found no space.
func (r *Reconciler) EachPendingPin(ctx context.Context,
	keep func(cid.Cid, ipfs.Extent) error) error {
	visit := func(pin clusterapi.Pin) error {
		if op, _ := r.operation(pin.Cid.Cid); !r.Wants(pin) || op.full() {
			return nil
		}
		if state, err := r.pins.State(ctx, pin); state != ipfs.NoCopy || err != nil {
			return err
		}
		if pin.MaxDepth == 0 {
			return keep(pin.Cid.Cid, ipfs.OneBlock)
		}
		return keep(pin.Cid.Cid, ipfs.StoredPart)
	}
	unsettled, complete := r.unsettledCids(anyStatus)
	if !complete {
		return r.eachPin(ctx, visit)
	}
	return r.eachOf(ctx, unsettled, visit)
}

// pendingCids lists the CIDs with outstanding work.
func (r *Reconciler) pendingCids() []cid.Cid {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.pending.operations))
}

// dropUnwanted checks again under the locks, because a new pin exists here before its commit.
func (r *Reconciler) dropUnwanted(ctx context.Context, c cid.Cid) error {
	defer r.pins.Lock(c)()
	r.dropMu.Lock()
	defer r.dropMu.Unlock()
	pin, wanted, err := r.wanted(ctx, c)
	switch {
	case wanted || err != nil:
		return err
	case r.heldElsewhere(pin):
		return r.keepSurplus(ctx, c)
	}
	return r.unpin(ctx, c)
}

// dropSurplus gives up the surplus copies of removed pins, and the copies confirmed in time.
func (r *Reconciler) dropSurplus(ctx context.Context) error {
	var workers errgroup.Group
	workers.SetLimit(surplusWorkers)
	asking, cancel := context.WithTimeout(ctx, dropTimeout)
	defer cancel()
	for _, c := range r.surplus.list() {
		workers.Go(func() error {
			pin, _, err := r.wanted(ctx, c)
			switch {
			case err != nil:
				return err
			case !r.heldElsewhere(pin):
				return r.dropUnwanted(ctx, c)
			case asking.Err() != nil:
				return nil
			}
			return r.dropIfConfirmed(ctx, asking, c)
		})
	}
	return workers.Wait()
}

// AwaitingRead tries to give up the surplus copies. It then counts the complete ones that stay
// until a single holder has read its copy.
func (r *Reconciler) AwaitingRead(ctx context.Context) (n int, err error) {
	before := r.surplus.list()
	if err := r.dropSurplus(ctx); err != nil {
		return 0, err
	}
	for _, c := range before {
		pin, _, err := r.wanted(ctx, c)
		whole := false
		if err == nil && pin.ReplicationFactorMin == 1 && r.heldElsewhere(pin) {
			whole, err = r.isPinned(ctx, c)
		}
		if err != nil {
			return 0, err
		}
		if whole {
			n++
		}
	}
	return n, nil
}
