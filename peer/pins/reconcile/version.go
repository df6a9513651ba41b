package reconcile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

// This file finds and keeps the base of a version, so that only their difference is fetched.

const (
	// maxBaseDistance is the number of earlier versions among which a lagging holder looks for a base.
	maxBaseDistance = 16
	// successorWait is how long a removed version stays for the fetch of the next one.
	successorWait = 10 * time.Second
	successorPoll = 20 * time.Millisecond
	// The search for a next version is skipped above maxSuccessorSearch pending operations.
	maxSuccessorSearch = 64
)

// baseOf returns the latest earlier version of a pin that can be its base, or the undefined CID.
func (r *Reconciler) baseOf(ctx context.Context, pin clusterapi.Pin) (clusterapi.Cid, error) {
	version := pin.Cid
	for range maxBaseDistance {
		entry, err := r.feed.Local().Entry(ctx, version)
		if err != nil {
			return clusterapi.CidUndef, fmt.Errorf("read pin %s: %w", version, err)
		}
		version = entry.Previous
		base, err := r.pins.Base(ctx, pin, version)
		if err != nil || base.Defined() || !version.Defined() {
			return base, err
		}
	}
	return clusterapi.CidUndef, nil
}

// findSuccessor reports whether this peer has yet to fetch the version after a removed one. One
// commit may replace one by the other. It finds that version only once.
func (a *attempt) findSuccessor(ctx context.Context) bool {
	if a.next.Defined() || a.cid.Type() == cid.Raw {
		return false
	}
	if pinned, _ := a.isPinned(ctx, a.cid); !pinned { // the removal reports a failure
		return false
	}
	for _, other := range a.successorCandidates() {
		entry, err := a.feed.Local().Entry(ctx, clusterapi.NewCid(other))
		if err == nil && entry.Previous.Cid == a.cid && a.Wants(entry.Pin) {
			a.next = other
			return true
		}
	}
	return false
}

// awaitSuccessor waits for the fetch of the next version, unless the removed pin returns. It gives
// up the slot, which that fetch may need.
func (a *attempt) awaitSuccessor(ctx context.Context) {
	a.release()
	ctx, cancel := context.WithTimeout(ctx, successorWait)
	defer cancel()
	for a.busy(a.next) && errors.Is(a.stillWanted(ctx), errUnwanted) {
		if !syncs.Sleep(ctx, successorPoll) {
			return
		}
	}
}

// successorCandidates lists the CIDs with outstanding work that may have links. It leaves out the
// unavailable pins if there are many, and returns nothing if the others are many too.
func (r *Reconciler) successorCandidates() (found []cid.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case len(r.pending.available) > maxSuccessorSearch:
		return nil
	case r.pending.unavailableCount() <= maxSuccessorSearch:
		found = slices.Collect(r.pending.unavailable.cids)
	}
	found = slices.AppendSeq(found, maps.Keys(r.pending.available))
	return slices.DeleteFunc(found, func(c cid.Cid) bool { return c.Type() == cid.Raw })
}
