package reconcile

import (
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// A CID is unsettled while its local pin may differ from the applied state. After a scan the
// reconciler has all such CIDs in memory, so work that concerns only those reads no other pin.

// anyStatus is the filter that matches all statuses.
const anyStatus = clusterapi.TrackerStatusUndefined

// settledStatuses are the statuses of pins on which the reconciler has no work.
const settledStatuses = clusterapi.TrackerStatusPinned | clusterapi.TrackerStatusRemote |
	clusterapi.TrackerStatusSharded | clusterapi.TrackerStatusUnexpectedlyUnpinned

// MatchesSettled reports whether a filter matches pins on which the reconciler has no work.
func MatchesSettled(filter clusterapi.TrackerStatus) bool { return settledStatuses.Match(filter) }

// Candidates lists the CIDs whose status on this peer may match filter, sorted by their bytes. It
// reads no pin. If known is false, any pin may match.
func (r *Reconciler) Candidates(
	filter clusterapi.TrackerStatus) (cids []clusterapi.Cid, known bool) {
	if MatchesSettled(filter) || !r.pins.AllChecked() {
		return nil, false
	}
	return r.unsettledCids(filter)
}

// unsettledCids lists the unsettled CIDs, sorted by their bytes. It leaves out the pending CIDs
// whose status does not match filter. If complete is false, any CID may be unsettled.
func (r *Reconciler) unsettledCids(
	filter clusterapi.TrackerStatus) (cids []clusterapi.Cid, complete bool) {
	complete = r.readUnsettled(func(unhandled []clusterapi.Cid) {
		cids = append(cids, unhandled...)
		for _, c := range r.queue.list() {
			cids = append(cids, clusterapi.NewCid(c))
		}
		for c, op := range r.pending.operations {
			if op.shownStatus().Match(filter) {
				cids = append(cids, clusterapi.NewCid(c))
			}
		}
	})
	if !complete {
		return nil, false
	}
	return SortedSet(cids), true
}

// SortedSet sorts cids by their bytes, which is the order of the pinset, and removes duplicates.
func SortedSet(cids []clusterapi.Cid) []clusterapi.Cid {
	slices.SortFunc(cids, func(a, b clusterapi.Cid) int {
		return strings.Compare(a.KeyString(), b.KeyString())
	})
	return slices.Compact(cids)
}

// readUnsettled calls read with the feed's unhandled changes, and holds mu meanwhile. It reports
// whether those, the pending CIDs and the queue had every difference between the local pins and the
// applied state. That needs a finished scan, and no lost change since.
func (r *Reconciler) readUnsettled(read func(unhandled []clusterapi.Cid)) (complete bool) {
	// The order matters: a change moves from the feed to the queue, or causes a request for a scan.
	done := r.scansDone.Load()
	unhandled := r.feed.UnhandledChanges()
	if unhandled.All || done <= r.scansRequested.Load() {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	read(unhandled.CIDs)
	return done > r.scansRequested.Load()
}
