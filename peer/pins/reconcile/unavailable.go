package reconcile

import (
	"context"
	"errors"
	"fmt"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs"
)

// oldPinAge is the age from which an unavailable pin has presumably been searched in vain before.
// A peer forgets its failures at a restart.
const oldPinAge = time.Hour

var errOnNoMember = fmt.Errorf("%w, and no member has it", ipfs.ErrNoProgress)

// absence describes an unavailable pin as of its latest attempt with the members. It never changes.
type absence struct {
	block    cid.Cid // one of the missing blocks
	asked    int     // the number of members that lack it
	revision uint64  // of the pin
	// The hashes of the pin's CID and of its group, for the summary in a Backlog.
	hash, group uint64
}

// postpone ends an attempt that has missed a block on the members, and adds the pin to a lane.
// After an error the caller must end the attempt.
func (r *Reconciler) postpone(ctx context.Context, t task, missing *ipfs.MissingError) error {
	entry, err := r.feed.Local().Entry(ctx, clusterapi.NewCid(t.cid))
	if err != nil {
		return fmt.Errorf("read pin %s: %w", t.cid, err)
	}
	certain := r.areAllMembers(ctx, missing.Asked)
	if certain {
		r.check.foundOnNoMember(t.cid)
		r.setOnNoMember(t.cid, missing.Cid)
	} else {
		r.check.missedMember(t.cid)
	}
	lane, account, created := r.laneFor(t), accountOf(entry), entry.Pin.Timestamp
	if t.trigger == changed {
		if lane.isFullFor(account) {
			r.leaveToScan(t.cid)
			return nil
		}
		created = t.queued // attempts end in any order
	}
	failed := certain && lane.isBusy() && time.Since(created) > oldPinAge
	r.markUnavailable(t.cid, failed, &absence{block: missing.Cid, asked: missing.Asked,
		revision: entry.Revision, hash: hashOf(t.cid.KeyString()), group: groupOf(entry)})
	r.prober.noteMiss(missing.Asked)
	for _, other := range r.lanes {
		if other != lane {
			other.remove(t.cid)
		}
	}
	r.queue.done(t.cid) // first, or the search could not claim the CID
	lane.add(t.cid, account, created)
	return nil
}

func (r *Reconciler) setOnNoMember(c, block cid.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op := r.pending.at(c)
	op.onNoMember = block
	r.pending.set(c, op)
}

// checkOnNoMember forgets that no member had a block of c, unless the block is still missing. If it
// has arrived here, another holder may have got the whole pin.
func (r *Reconciler) checkOnNoMember(ctx context.Context, c cid.Cid) {
	if op, _ := r.operation(c); op.onNoMember.Defined() {
		if here, err := r.node.HasBlock(ctx, op.onNoMember); here || err != nil {
			r.setOnNoMember(c, cid.Undef)
		}
	}
}

// areAllMembers reports whether the cluster has at most count other members that store pins.
func (r *Reconciler) areAllMembers(ctx context.Context, count int) bool {
	if r.members == nil {
		return true
	}
	members, err := r.members(ctx)
	return err == nil && count >= len(members)-1
}

// laneFor returns the lane for the next search of a task's pin. A waiting pin keeps its place,
// unless it has changed.
func (r *Reconciler) laneFor(t task) *searchLane {
	op, _ := r.operation(t.cid)
	switch {
	case t.trigger == changed && (op.postponed || op.attempts > 0):
		return r.lanes[repeated]
	case t.trigger != changed && r.lanes[repeated].has(t.cid):
		return r.lanes[repeated]
	case t.trigger == changed, r.lanes[changed].has(t.cid):
		return r.lanes[changed]
	case errors.Is(op.err, ipfs.ErrNoProgress) && !r.lanes[scanned].has(t.cid):
		return r.lanes[retried]
	}
	return r.lanes[scanned]
}

// accountOf returns the account of a pin's latest claim.
func accountOf(entry pinset.Entry) string {
	if len(entry.Claims) == 0 {
		return ""
	}
	return entry.Claims[len(entry.Claims)-1].Account
}

// markUnavailable marks c as waiting for a search. With failed, it shows an error meanwhile.
func (r *Reconciler) markUnavailable(c cid.Cid, failed bool, found *absence) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op := r.pending.at(c).begin(clusterapi.TrackerStatusPinQueued, nil)
	op.absence, op.postponed, op.next = found, true, time.Time{}
	if failed && op.failed == 0 {
		op.failed, op.err, op.attempts = clusterapi.TrackerStatusPinError, errOnNoMember, 1
	}
	r.pending.set(c, op)
}

// leaveToScan ends an attempt and forgets its pin, which a scan finds again. A scan waits for
// space in its lane, which later changes must not do.
func (r *Reconciler) leaveToScan(c cid.Cid) {
	r.Rescan()
	r.mu.Lock()
	r.pending.remove(c)
	r.mu.Unlock()
	r.queue.done(c)
}
