package reconcile

import (
	"context"
	"maps"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/pinset"
)

// maxBacklog bounds the CIDs that Backlog checks. It is more than a full queue holds.
const maxBacklog = 2 * maxFresh

// Backlog lists the pins that a peer should hold and does not. Members send it to each other.
type Backlog struct {
	// Known is false during a scan, while copies are unchecked, and if there are too many pins.
	Known bool `json:"known"`
	// Pins has the binary CIDs of the missing pins, by tracker status.
	Pins map[int][][]byte `json:"pins,omitempty"`
	// Unavailable sums up further missing pins.
	Unavailable []UnavailablePins `json:"unavailable,omitempty"`
}

// BacklogQuery asks a member for its backlog.
type BacklogQuery struct {
	Index uint64 `json:"index,string"` // pins of later log entries are listed, and not summed up
	// Listed has the buckets whose unavailable pins are listed too.
	Listed Buckets `json:"listed,string"`
}

// Backlog returns this peer's backlog. Its cost does not depend on the size of the pinset.
// unhandled must have been read from the feed just before the call.
func (r *Reconciler) Backlog(ctx context.Context, unhandled pinset.Changes,
	q BacklogQuery) (Backlog, error) {
	if unhandled.All || !r.pins.AllChecked() || r.scansDone.Load() <= r.scansRequested.Load() {
		return Backlog{}, nil
	}
	cids, summary, few := r.backlogCandidates(unhandled.CIDs, q)
	if !few {
		return Backlog{}, nil
	}
	backlog := Backlog{Known: true, Pins: make(map[int][][]byte), Unavailable: summary}
	if len(cids) == 0 {
		return backlog, nil
	}
	err := r.eachOf(ctx, cids, func(pin clusterapi.Pin) error {
		op, _ := r.stateOf(ctx, pin)
		status := op.shownStatus()
		if status == clusterapi.TrackerStatusUnexpectedlyUnpinned { // the pin's change is still unhandled
			status = clusterapi.TrackerStatusPinQueued
		}
		if status != IdleStatus(pin, r.id) {
			backlog.Pins[int(status)] = append(backlog.Pins[int(status)], pin.Cid.Bytes())
		}
		return ctx.Err()
	})
	if err != nil {
		return Backlog{}, err
	}
	return backlog, nil
}

// backlogCandidates returns the changed CIDs and those with outstanding work, unless they are too
// many. It leaves out the pins of the summary.
func (r *Reconciler) backlogCandidates(changed []clusterapi.Cid,
	q BacklogQuery) (_ []clusterapi.Cid, summary []UnavailablePins, few bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(changed) > maxBacklog || len(r.pending.available) > maxBacklog {
		return nil, nil, false
	}
	all := make(map[clusterapi.Cid]bool)
	for _, c := range changed {
		all[c] = true
	}
	for c := range r.pending.available {
		all[clusterapi.NewCid(c)] = true
	}
	for _, c := range r.queue.list() { // a CID that changed during its attempt has no operation
		if r.pending.unavailable[c] == nil {
			all[clusterapi.NewCid(c)] = true
		}
	}
	if len(r.pending.unavailable) < minSummarized {
		q.Listed = AllBuckets
	}
	groups, listed := make(unavailableSummary), len(r.pending.available)
	for c, found := range r.pending.unavailable {
		if q.Listed&found.bucket() == 0 && found.revision <= q.Index && !all[clusterapi.NewCid(c)] {
			groups.add(c, found, r.pending.at(c).shownStatus())
			continue
		}
		if listed++; listed > maxBacklog {
			return nil, nil, false
		}
		all[clusterapi.NewCid(c)] = true
	}
	return slices.Collect(maps.Keys(all)), groups.list(), true
}

// list returns the CIDs that are queued or have a worker.
func (q *queue) list() []cid.Cid {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Collect(maps.Keys(q.entries))
}
