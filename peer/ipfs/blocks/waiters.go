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
func (w *SpaceWaiters) Any() bool { return w.waiting.Load() > 0 }

// Open lets writers wait from now on. wanted has a token whenever one does.
func (w *SpaceWaiters) Open() (wanted <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wanted = make(chan struct{}, 1)
	w.done = make(chan struct{})
	return w.wanted
}

// WakeAfter calls f, and then wakes the writers that were already waiting when it started.
func (w *SpaceWaiters) WakeAfter(f func() error) error {
	w.mu.Lock()
	done := w.done
	w.done = make(chan struct{})
	w.mu.Unlock()
	defer close(done)
	return f()
}

// Close wakes all writers. Later ones do not wait.
func (w *SpaceWaiters) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.done)
	w.done = nil
}

// await waits for the end of a run that began after the call. It reports whether there was one.
func (w *SpaceWaiters) await(ctx context.Context) bool {
	w.mu.Lock()
	wanted := w.wanted
	done := w.done
	w.mu.Unlock()
	if done == nil {
		return false
	}
	w.waiting.Add(1)
	defer w.waiting.Add(-1)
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
