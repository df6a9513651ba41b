package limits

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// prefetchRig counts the running fetches of a Prefetcher.
type prefetchRig struct {
	*Options
	running atomic.Int64
}

func newPrefetchRig(t *testing.T) *prefetchRig {
	background := NewBackground()
	p := &prefetchRig{Options: unlimited()}
	p.Prefetcher = NewPrefetcher(background)
	t.Cleanup(func() {
		if background.Close(); p.running.Load() != 0 {
			t.Error("a fetch has outlasted Close")
		}
	})
	return p
}

// start offers a fetch that gets some bytes each second, and reports whether it has started.
func (p *prefetchRig) start(client int, key string, bytes int) bool {
	r := httptest.NewRequest("GET", "/", nil)
	r.Header.Set("From", fmt.Sprint("192.0.2.", client))
	var started atomic.Bool
	p.Prefetch(r, key, func(ctx context.Context, w http.ResponseWriter) {
		started.Store(true)
		p.running.Add(1)
		defer p.running.Add(-1)
		for piece := make([]byte, bytes); syncs.Sleep(ctx, time.Second); {
			if bytes > 0 {
				_, _ = w.Write(piece)
			}
		}
	})
	synctest.Wait()
	return started.Load()
}

func TestPrefetchEnds(t *testing.T) {
	for bytes, want := range map[int]time.Duration{0: prefetchIdleTimeout, 1: prefetchTimeout,
		maxPrefetchBytes / 64: 65 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			o := newPrefetchRig(t)
			o.start(1, "a", bytes)
			time.Sleep(want - time.Millisecond)
			if o.start(2, "a", bytes) {
				t.Errorf("%d bytes a second: the same content is fetched again before %s", bytes, want)
			}
			time.Sleep(2 * time.Millisecond)
			if o.running.Load() != 0 || !o.start(2, "a", bytes) {
				t.Errorf("%d bytes a second: the fetch has not ended after %s", bytes, want)
			}
		})
	}
}

func TestPrefetchSlotsAreShared(t *testing.T) {
	for _, bytes := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			o := newPrefetchRig(t)
			for client := range 2 * maxPrefetches {
				for i := range 2 * prefetchesPerClient {
					o.start(client, fmt.Sprint(client, "/", i), bytes)
				}
				if got := o.running.Load(); got != int64(min((client+1)*prefetchesPerClient, maxPrefetches)) {
					t.Fatalf("%d clients have %d fetches", client+1, got)
				}
			}
			time.Sleep(prefetchStallTimeout / 2)
			if got := o.start(99, "new", 1); got != (bytes == 0) || o.running.Load() != maxPrefetches {
				t.Errorf("beside fetches of %d bytes a second: started %t, %d in all", bytes, got,
					o.running.Load())
			}
		})
	}
}
