package reconcile

import (
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/disk"
)

// RetryFull queues the pins that found no space. Call it when space has been freed.
func (r *Reconciler) RetryFull() { r.retryIf(operation.full) }

// RetryReadOnly queues the pins whose last attempt has found the disk read-only.
func (r *Reconciler) RetryReadOnly() {
	r.retryIf(func(op operation) bool { return disk.IsReadOnly(op.err) })
}

// RetryUnreadable queues the pins whose last attempt has needed the cold place.
func (r *Reconciler) RetryUnreadable() { r.retryIf(operation.unreadable) }

func (r *Reconciler) retryIf(matches func(operation) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c, op := range r.pending.operations {
		if matches(op) {
			r.queue.add(c, retried)
		}
	}
}

// RetryMissing asks the cluster again for all missing pins. Call it when a backup has become a
// source of blocks. The pins that have changed after a log index go first. A pin that is still
// unavailable keeps its place in its lane.
func (r *Reconciler) RetryMissing(index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c, op := range r.pending.operations {
		switch {
		case op.absence != nil && op.absence.revision <= index:
			r.queue.restart(c, retried)
		case op.status != clusterapi.TrackerStatusUnpinning: // a running attempt may have missed it
			r.clearFailure(c)
			r.queue.restart(c, scanned)
		}
	}
}

// retry clears the failure of c and queues it, at a user's request.
func (r *Reconciler) retry(c cid.Cid, why trigger) {
	r.mu.Lock()
	r.clearFailure(c)
	r.mu.Unlock()
	r.enqueue(c, why)
}

// clearFailure makes c show its current step again. The caller holds mu.
func (r *Reconciler) clearFailure(c cid.Cid) {
	if op := r.pending.at(c); op.failed != 0 {
		op.failed = 0
		op.err = nil
		r.pending.set(c, op)
	}
}
