package reconcile

import (
	"context"
	"errors"
	"fmt"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs"
)

var errUnexpectedlyUnpinned = errors.New("the node does not pin this, but the pinset wants it to")

// StatusLocal returns the status of c from its operation, or otherwise from the pinset and the
// local pin.
func (r *Reconciler) StatusLocal(ctx context.Context, c clusterapi.Cid) clusterapi.PinInfo {
	pin, err := r.feed.Local().Get(ctx, c)
	switch {
	case errors.Is(err, state.ErrNotFound):
		info := r.info(r.Self(), clusterapi.PinCid(c), clusterapi.TrackerStatusUnpinned, nil)
		if op, ok := r.operation(c.Cid); ok && op.status != clusterapi.TrackerStatusPinQueued {
			r.describe(&info, op)
		}
		return info
	case err != nil:
		return r.info(r.Self(), clusterapi.PinCid(c), clusterapi.TrackerStatusClusterError, err)
	}
	return r.pinStatus(ctx, pin)
}

// pinStatus returns the status of a pin of the pinset.
func (r *Reconciler) pinStatus(ctx context.Context, pin clusterapi.Pin) clusterapi.PinInfo {
	op, settled := r.stateOf(ctx, pin)
	return r.statusOf(r.Self(), pin, op, settled)
}

// statusOf is pinStatus for the results of Self, which is slow, and of stateOf.
func (r *Reconciler) statusOf(self clusterapi.PinInfoShort, pin clusterapi.Pin, op operation,
	settled bool) clusterapi.PinInfo {
	info := r.info(self, pin, op.shownStatus(), op.err)
	if !settled {
		r.describe(&info, op)
	}
	return info
}

// stateOf returns the operation on a pin of the pinset. If there is none, settled is true and op
// has only a status.
func (r *Reconciler) stateOf(ctx context.Context, pin clusterapi.Pin) (op operation, settled bool) {
	if idle := IdleStatus(pin, r.id); idle != clusterapi.TrackerStatusPinned {
		return operation{status: idle}, true
	}
	if r.edge {
		return operation{status: clusterapi.TrackerStatusRemote}, true
	}
	local, err := r.pins.State(ctx, pin)
	switch {
	case err != nil:
		return operation{status: clusterapi.TrackerStatusClusterError, err: err}, true
	case local == ipfs.ProvenCopy:
		return operation{status: clusterapi.TrackerStatusPinned}, true
	}
	if op, busy := r.operation(pin.Cid.Cid); busy {
		return op, false
	}
	if r.scanning.Load() || local != ipfs.NoCopy { // the scan or the copy check is still to come
		return operation{status: clusterapi.TrackerStatusPinQueued}, true
	}
	return operation{status: clusterapi.TrackerStatusUnexpectedlyUnpinned,
		err: errUnexpectedlyUnpinned}, true
}

// IdleStatus is the status of a pin on a storing member with no work left on it.
func IdleStatus(pin clusterapi.Pin, id peer.ID) clusterapi.TrackerStatus {
	switch {
	case pin.Type == clusterapi.MetaType:
		return clusterapi.TrackerStatusSharded
	case pin.IsRemotePin(id):
		return clusterapi.TrackerStatusRemote
	default:
		return clusterapi.TrackerStatusPinned
	}
}

func (r *Reconciler) describe(info *clusterapi.PinInfo, op operation) {
	info.Status = op.shownStatus()
	info.TS = op.since
	info.AttemptCount = op.attempts
	if op.failed != 0 {
		info.Error = op.failure()
		return
	}
	if op.status == clusterapi.TrackerStatusPinning || op.status == clusterapi.TrackerStatusUnpinning {
		info.AttemptCount++ // count the running attempt
	}
}

// failure returns the error of the latest attempt and the time of the next.
func (o operation) failure() string {
	next := "trying again now"
	if wait := time.Until(o.next); wait > 0 {
		next = "next in " + human.Duration(wait)
	} else if o.absence != nil && o.status == clusterapi.TrackerStatusPinQueued {
		next = "waiting for its turn to be searched"
	}
	return fmt.Sprintf("%v; tried %s, %s", o.err, human.Plural(o.attempts, "time"), next)
}

func (r *Reconciler) info(self clusterapi.PinInfoShort, pin clusterapi.Pin,
	status clusterapi.TrackerStatus, err error) clusterapi.PinInfo {
	info := clusterapi.PinInfo{
		Cid: pin.Cid, Name: pin.Name, Peer: r.id, Allocations: pin.Allocations,
		Origins: pin.Origins, Created: pin.Timestamp, Metadata: pin.Metadata,
		PinInfoShort: self,
	}
	info.Status = status
	info.TS = pin.Timestamp
	if err != nil {
		info.Error = err.Error()
	}
	if info.TS.IsZero() {
		info.TS = time.Now()
	}
	return info
}

// StatusAllLocal calls f with the status of every pin of the pinset that the filter matches.
func (r *Reconciler) StatusAllLocal(ctx context.Context, filter clusterapi.TrackerStatus,
	f func(clusterapi.PinInfo) error) error {
	self := r.Self()
	visit := func(pin clusterapi.Pin) error {
		if op, settled := r.stateOf(ctx, pin); filter.Match(op.shownStatus()) {
			return f(r.statusOf(self, pin, op, settled))
		}
		return nil
	}
	if candidates, known := r.Candidates(filter); known {
		return r.eachOf(ctx, candidates, visit)
	}
	return r.eachPin(ctx, visit)
}

// RecoverAllLocal queues every pin that is in error or waits for a search, and calls f with its new
// status. They count as the results of a scan, so that thousands of them delay no new pin.
func (r *Reconciler) RecoverAllLocal(ctx context.Context, f func(clusterapi.PinInfo) error) error {
	return r.eachPin(ctx, func(pin clusterapi.Pin) error {
		if op, _ := r.stateOf(ctx, pin); !recoverable(op.shownStatus()) && !op.waitsForSearch() {
			return nil
		}
		r.retry(pin.Cid.Cid, scanned)
		return f(r.pinStatus(ctx, pin))
	})
}

// Recover moves c ahead if it is in error or waits for its turn, and returns its status.
func (r *Reconciler) Recover(ctx context.Context, c clusterapi.Cid) (clusterapi.PinInfo, error) {
	info := r.StatusLocal(ctx, c)
	if recoverable(info.Status) || info.Status == clusterapi.TrackerStatusPinQueued {
		r.retry(c.Cid, changed)
		info = r.StatusLocal(ctx, c)
	}
	return info, nil
}

func recoverable(s clusterapi.TrackerStatus) bool {
	const errored = clusterapi.TrackerStatusPinError | clusterapi.TrackerStatusUnpinError |
		clusterapi.TrackerStatusUnexpectedlyUnpinned
	return s&errored != 0
}

// Queued counts the CIDs without a worker.
func (r *Reconciler) Queued() int { return r.queue.len() }
