package reconcile

import (
	"context"
	"math"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/syncs"
)

// changesLen is the number of status changes that are kept for followers.
const changesLen = 4096

// Change is the status of a CID on this peer after an attempt.
type Change struct {
	Cid    clusterapi.Cid           `json:"cid"`
	Status clusterapi.TrackerStatus `json:"status"`
	Error  string                   `json:"error,omitempty"`
	At     time.Time                `json:"at"`
}

// changes are the latest changes, numbered from 0.
type changes struct {
	mu    sync.Mutex
	ring  [changesLen]Change
	next  uint64 // number of the next change
	added syncs.Broadcast
}

func (c *changes) add(change Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ring[c.next%changesLen] = change
	c.next++
	c.added.Wake()
}

// from returns the kept changes from number n on, and the number after them. The channel more is
// closed at the next change.
func (c *changes) from(n uint64) (found []Change, next uint64, more <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n = min(n, c.next)
	if c.next-n > changesLen {
		n = c.next - changesLen
	}
	for ; n < c.next; n++ {
		found = append(found, c.ring[n%changesLen])
	}
	return found, c.next, c.added.Next()
}

// Follow calls f with every change of status from now on. It returns when f fails or ctx ends, with
// that error. A slow follower misses changes.
func (r *Reconciler) Follow(ctx context.Context, f func(Change) error) error {
	_, next, _ := r.changes.from(math.MaxUint64)
	for {
		found, after, more := r.changes.from(next)
		next = after
		for _, change := range found {
			if err := f(change); err != nil {
				return err
			}
		}
		select {
		case <-more:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
