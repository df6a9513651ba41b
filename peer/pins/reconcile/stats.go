package reconcile

import (
	"maps"
	"slices"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
)

// Stats counts the outstanding work on this peer.
type Stats struct {
	// ByStatus is the number of pending CIDs by their status.
	ByStatus map[clusterapi.TrackerStatus]int
	// Queued is the number of pending CIDs without a worker, apart from the lane of retries.
	Queued int
	// Oldest is the age of the oldest pending CID; 0 if there is none.
	Oldest time.Duration
	// Scanning means that a scan is running and may find more.
	Scanning bool
}

// Stats may be called at any time. Its cost does not depend on the backlog.
func (r *Reconciler) Stats() Stats {
	queued := r.queue.len() + r.lanes[changed].len() + r.lanes[scanned].len() +
		r.lanes[repeated].len()
	r.mu.Lock()
	defer r.mu.Unlock()
	return Stats{ByStatus: maps.Clone(r.pending.byStatus), Queued: queued,
		Oldest: r.pending.oldest(), Scanning: r.scanning.Load()}
}

// Unfinished counts the outstanding work on this peer. During a scan the count may be too low.
func (r *Reconciler) Unfinished() api.PinVitals {
	unchecked := !r.pins.AllChecked()
	r.mu.Lock()
	defer r.mu.Unlock()
	by := r.pending.byStatus
	return api.PinVitals{
		Queued:   by[clusterapi.TrackerStatusPinQueued],
		Pinning:  by[clusterapi.TrackerStatusPinning],
		Failed:   by[clusterapi.TrackerStatusPinError] + by[clusterapi.TrackerStatusUnpinError],
		Faulty:   r.pending.faulty,
		Scanning: unchecked || r.scanning.Load(),
	}
}

// UnfinishedPins lists CIDs with outstanding work whose status matches the filter. It returns up to
// limit of them, sorted by their bytes: the ones after from, or with backward the ones before it,
// in reverse. An undefined from means the first or last ones. scanning reports that a scan is
// running and may find more. The cost depends only on the backlog.
func (r *Reconciler) UnfinishedPins(filter clusterapi.TrackerStatus, from clusterapi.Cid,
	backward bool, limit int) (cids []clusterapi.Cid, scanning bool) {
	order := strings.Compare
	if backward {
		order = func(a, b string) int { return strings.Compare(b, a) }
	}
	start := ""
	if from.Defined() {
		start = from.KeyString()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var first []cid.Cid // up to twice limit
	cut := func() {
		slices.SortFunc(first, func(a, b cid.Cid) int { return order(a.KeyString(), b.KeyString()) })
		first = first[:min(limit, len(first))]
	}
	for c, op := range r.pending.operations {
		if !op.shownStatus().Match(filter) || start != "" && order(c.KeyString(), start) <= 0 {
			continue
		}
		first = append(first, c)
		if len(first) == 2*limit {
			cut()
		}
	}
	cut()
	for _, c := range first {
		cids = append(cids, clusterapi.NewCid(c))
	}
	return cids, r.scanning.Load()
}

// HasStuckPins reports whether a pin has found no space here.
func (r *Reconciler) HasStuckPins() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pending.full > 0
}

// StuckPins lists up to limit of the pins that have found no space here.
func (r *Reconciler) StuckPins(limit int) (cids []clusterapi.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c, op := range r.pending.operations {
		if op.full() && len(cids) < limit {
			cids = append(cids, clusterapi.NewCid(c))
		}
	}
	return cids
}
