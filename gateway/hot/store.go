package hot

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/maypok86/otter/v2"
)

// store is one part of a cache.
type store[K comparable, V any] struct {
	*otter.Cache[K, V]
	hits, misses, evictions atomic.Uint64
	loading                 sync.Map // of *load[V], by key
}

func newStore[K comparable, V any](bytes int64, weigh func(K, V) uint32) *store[K, V] {
	s := new(store[K, V])
	s.Cache = otter.Must(&otter.Options[K, V]{
		MaximumWeight: uint64(bytes),
		Weigher:       weigh,
		// Run evictions in the calling goroutine, not in one of the cache's own.
		Executor: func(work func()) { work() },
		OnDeletion: func(e otter.DeletionEvent[K, V]) {
			if e.WasEvicted() {
				s.evictions.Add(1)
			}
		},
	})
	return s
}

func (s *store[K, V]) stats() Stats {
	return Stats{s.hits.Load(), s.misses.Load(), s.evictions.Load(), s.WeightedSize(),
		uint64(s.EstimatedSize())}
}

// get returns a cached value, and counts the hit. The caller first checks the generation.
func (s *store[K, V]) get(key K) (V, bool) {
	value, ok := s.GetIfPresent(key)
	if ok {
		s.hits.Add(1)
	}
	return value, ok
}

// put caches a value, unless the generation has changed since the work on it began.
func (s *store[K, V]) put(key K, value V, began uint64, generation func() uint64) {
	if generation() != began {
		return
	}
	s.Set(key, value)
	if generation() != began { // the cache may have been emptied before the Set
		s.Invalidate(key)
	}
}

// load is work in progress on a value.
type load[V any] struct {
	done      chan struct{}
	value     V
	err       error
	abandoned bool // the loading caller was cancelled, so the waiters retry
}

// getOrLoad returns the cached value, or else produces it. Concurrent callers share that work, but
// each one waits only as long as its own context lasts.
func (s *store[K, V]) getOrLoad(ctx context.Context, key K, cached func() (V, bool),
	produce func() (V, error)) (none V, _ error) {
	for ctx.Err() == nil {
		if value, ok := cached(); ok {
			return value, nil
		}
		mine := &load[V]{done: make(chan struct{}), abandoned: true}
		other, shared := s.loading.LoadOrStore(key, mine)
		if !shared {
			defer close(mine.done)
			defer s.loading.Delete(key)
			mine.value, mine.err = produce()
			mine.abandoned = ctx.Err() != nil
			return mine.value, mine.err
		}
		select {
		case <-other.(*load[V]).done:
			if l := other.(*load[V]); !l.abandoned {
				return l.value, l.err
			}
		case <-ctx.Done():
		}
	}
	return none, ctx.Err()
}
