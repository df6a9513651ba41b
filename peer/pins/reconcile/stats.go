package reconcile

import (
	"maps"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// Stats counts the outstanding work on this peer.
type Stats struct {
	// ByStatus is the number of pending CIDs by their status.
	ByStatus map[clusterapi.TrackerStatus]int
	// Queued is the number of pending CIDs without a worker.
	Queued int
	// Oldest is the age of the oldest pending CID; 0 if there is none.
	Oldest time.Duration
	// Scanning means that a scan is running and may find more.
	Scanning bool
}

// Stats may be called at any time. Its cost does not depend on the backlog.
func (r *Reconciler) Stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Stats{ByStatus: maps.Clone(r.pending.byStatus), Queued: r.queue.len(),
		Oldest: r.pending.oldest(), Scanning: r.scanning.Load()}
}
