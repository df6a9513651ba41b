package blocks

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// spaceTimeout bounds how long a writer waits for free space.
const spaceTimeout = 30 * time.Second

// SpaceWaiters lets writers on a full store wait for the goroutine that frees space. The zero value
// is usable, but writers do not wait until Open is called.
type SpaceWaiters struct {
	mu     sync.Mutex
	wanted chan struct{} // has a token while a writer waits
	done   chan struct{} // closed at the end of the next run; nil: no goroutine frees space

	waiting atomic.Int64 // writers
}

// Any reports whether a writer is waiting.
func (r *SpaceWaiters) Any() bool { return r.waiting.Load() > 0 }

// Open lets writers wait from now on. wanted has a token whenever one does.
func (r *SpaceWaiters) Open() (wanted <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wanted = make(chan struct{}, 1)
	r.done = make(chan struct{})
	return r.wanted
}

// WakeAfter calls f, and then wakes the writers that were already waiting when it started.
func (r *SpaceWaiters) WakeAfter(f func() error) error {
	r.mu.Lock()
	done := r.done
	r.done = make(chan struct{})
	r.mu.Unlock()
	defer close(done)
	return f()
}

// Close wakes all writers. Later ones do not wait.
func (r *SpaceWaiters) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.done)
	r.done = nil
}

// await waits for the end of a run that began after the call. It reports whether there was one.
func (r *SpaceWaiters) await(ctx context.Context) bool {
	r.mu.Lock()
	wanted := r.wanted
	done := r.done
	r.mu.Unlock()
	if done == nil {
		return false
	}
	r.waiting.Add(1)
	defer r.waiting.Add(-1)
	syncs.Notify(wanted)
	ctx, cancel := context.WithTimeout(ctx, spaceTimeout)
	defer cancel()
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}
