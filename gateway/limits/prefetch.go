package limits

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/underlay/underlay/internal/request"
)

// The bounds on fetches that continue after their requests.
const (
	maxPrefetches       = 16
	prefetchesPerClient = 4 // of one client
	maxPrefetchBytes    = 64 << 20
	prefetchTimeout     = 10 * time.Minute
	// prefetchIdleTimeout ends a fetch without progress. The largest block takes 84 s at 200 kbit/s.
	prefetchIdleTimeout = 3 * time.Minute
	// prefetchStallTimeout is how long a fetch may make no progress before another may take its slot.
	prefetchStallTimeout = 90 * time.Second
)

// Prefetcher runs the fetches that continue after their requests have timed out, so that a retry
// finds the content on this peer. Any goroutine may use it.
type Prefetcher struct {
	background *Background
	slots      slots
	mu         sync.Mutex
	running    map[string]bool // by key
}

// NewPrefetcher returns a Prefetcher whose fetches end when b is closed.
func NewPrefetcher(b *Background) *Prefetcher {
	return &Prefetcher{background: b, running: make(map[string]bool),
		slots: slots{capacity: maxPrefetches, stallTimeout: prefetchStallTimeout}}
}

// Stalled reports whether Concurrency has cancelled the request of ctx because no content arrived
// in time.
func Stalled(ctx context.Context) bool {
	why, ok := errors.AsType[*refusal](context.Cause(ctx))
	return ok && why.kind == KindStalled
}

// Prefetch calls fetch in the background, with a response that nobody reads. It does nothing if a
// fetch with the same key is running, if r's client has its share, or if no slot is free or stuck.
func (o *Options) Prefetch(r *http.Request, key string,
	fetch func(context.Context, http.ResponseWriter)) {
	t := o.Prefetcher
	client, limited := o.Client(r)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running[key] || limited && t.slots.heldBy(client) >= prefetchesPerClient {
		return
	}
	ended, end := context.WithCancelCause(context.Background())
	w := &discardWriter{header: make(http.Header), left: maxPrefetchBytes, end: func() { end(nil) },
		slot: t.slots.take(client, end, nil)}
	if w.slot == nil {
		return
	}
	if o.MaxResponseSize > 0 {
		w.left = min(w.left, o.MaxResponseSize)
	}
	t.running[key] = true
	t.background.Go(r.Context(), func(ctx context.Context) { // after Close no slot matters
		defer t.finish(key, w.slot)
		ctx, cancel := context.WithTimeout(ctx, prefetchTimeout)
		defer cancel()
		defer context.AfterFunc(ended, cancel)()
		w.idle = time.AfterFunc(prefetchIdleTimeout, cancel)
		defer w.idle.Stop()
		_ = request.Run(ctx, func() error { // it reports a panic itself
			fetch(ctx, w)
			return nil
		})
	})
}

func (p *Prefetcher) finish(key string, s *slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.running, key)
	p.slots.release(s)
}

// discardWriter is a response that is only counted.
type discardWriter struct {
	header http.Header
	left   int // bytes
	slot   *slot
	idle   *time.Timer
	end    func()
}

// Header implements http.ResponseWriter.
func (w *discardWriter) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *discardWriter) WriteHeader(int) {}

// Write implements http.ResponseWriter.
func (w *discardWriter) Write(b []byte) (int, error) {
	if w.left -= len(b); w.left < 0 {
		w.end()
		return 0, http.ErrContentLength
	}
	w.slot.touch()
	w.idle.Reset(prefetchIdleTimeout)
	return len(b), nil
}
