package reconcile

import (
	"context"
	"maps"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
)

// maxBacklog bounds the CIDs that Backlog checks. It is more than a full queue holds.
const maxBacklog = 2 * maxFresh

// Backlog lists the pins that a peer should hold and does not. Members send it to each other.
type Backlog struct {
	// Known is false during a scan, while copies are unchecked, and if there are too many pins.
	Known bool `json:"known"`
	// Pins has the binary CIDs of the missing pins, by tracker status.
	Pins map[int][][]byte `json:"pins,omitempty"`
	// OnNoMember has those of Pins of which all members have lacked a block that is still missing.
	OnNoMember [][]byte `json:"on_no_member,omitempty"`
	// Unavailable sums up further missing pins.
	Unavailable []UnavailablePins `json:"unavailable,omitempty"`
}

// BacklogQuery asks a member for its backlog.
type BacklogQuery struct {
	Index uint64 `json:"index,string"` // pins of later log entries are listed, and not summed up
	// Listed has the partitions whose unavailable pins are listed too.
	Listed Partitions `json:"listed,string"`
}

// Backlog returns this peer's backlog. Its cost does not depend on the size of the pinset.
func (r *Reconciler) Backlog(ctx context.Context, q BacklogQuery) (Backlog, error) {
	var cids []clusterapi.Cid
	var summary []UnavailablePins
	few := false
	complete := r.pins.AllChecked() && r.readUnsettled(func(unhandled []clusterapi.Cid) {
		cids, summary, few = r.backlogCandidates(unhandled, q)
	})
	if !complete || !few {
		return Backlog{}, nil
	}
	backlog := Backlog{Known: true, Pins: make(map[int][][]byte), Unavailable: summary}
	err := r.eachOf(ctx, cids, func(pin clusterapi.Pin) error {
		op, _ := r.stateOf(ctx, pin)
		status := op.shownStatus()
		if status == clusterapi.TrackerStatusUnexpectedlyUnpinned { // the pin's change is still unhandled
			status = clusterapi.TrackerStatusPinQueued
		}
		if status != IdleStatus(pin, r.id) {
			backlog.Pins[int(status)] = append(backlog.Pins[int(status)], pin.Cid.Bytes())
		}
		if op.onNoMember.Defined() {
			backlog.OnNoMember = append(backlog.OnNoMember, pin.Cid.Bytes())
		}
		return ctx.Err()
	})
	if err != nil {
		return Backlog{}, err
	}
	return backlog, nil
}

// backlogCandidates returns the changed CIDs and those with outstanding work, unless they are too
// many. It leaves out the pins of the summary. The caller holds mu.
func (r *Reconciler) backlogCandidates(changed []clusterapi.Cid,
	q BacklogQuery) (_ []clusterapi.Cid, summary []UnavailablePins, few bool) {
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
		if r.pending.at(c).absence == nil {
			all[clusterapi.NewCid(c)] = true
		}
	}
	if r.pending.unavailableCount() < minSummarized {
		q.Listed = AllPartitions
	}
	listed := r.listedUnavailable(changed, q)
	count := len(r.pending.available)
	for key, group := range r.pending.unavailable {
		if count += len(listed[key]); count > maxBacklog {
			return nil, nil, false
		}
		for c := range listed[key] {
			all[clusterapi.NewCid(c)] = true
		}
		if sum, found := group.summarize(key, listed[key]); found {
			summary = append(summary, sum)
		}
	}
	return slices.Collect(maps.Keys(all)), summary, true
}

// listedUnavailable returns the unavailable pins that a backlog must list: the changed ones, those
// of later log entries, and those of the query's partitions. The caller holds mu.
func (r *Reconciler) listedUnavailable(changed []clusterapi.Cid,
	q BacklogQuery) map[summaryKey]map[cid.Cid]operation {
	listed := make(map[summaryKey]map[cid.Cid]operation)
	list := func(c cid.Cid, key summaryKey) {
		if listed[key] == nil {
			listed[key] = make(map[cid.Cid]operation)
		}
		listed[key][c] = r.pending.at(c)
	}
	for _, c := range changed {
		if found := r.pending.at(c.Cid).absence; found != nil {
			list(c.Cid, found.key())
		}
	}
	for key, group := range r.pending.unavailable {
		wanted := q.Listed&key.partition != 0
		if !wanted && group.revision <= q.Index {
			continue
		}
		for c, found := range group.pins {
			if wanted || found.revision > q.Index {
				list(c, key)
			}
		}
	}
	return listed
}

// list returns the CIDs that are queued or have a worker.
func (q *queue) list() []cid.Cid {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Collect(maps.Keys(q.entries))
}
