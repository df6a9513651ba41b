package members

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
)

// loopSet runs one goroutine for each key of a changing set. Only one goroutine may use it.
type loopSet[K comparable] struct {
	ctx     context.Context
	group   *errgroup.Group
	loop    func(context.Context, K) error
	cancels map[K]context.CancelFunc
}

// newLoopSet returns an empty set, and a context that ends when a loop fails. The caller must call
// stop.
func newLoopSet[K comparable](ctx context.Context,
	loop func(context.Context, K) error) (*loopSet[K], context.Context) {
	group, ctx := errgroup.WithContext(ctx)
	return &loopSet[K]{ctx, group, loop, make(map[K]context.CancelFunc)}, ctx
}

// runFor starts the missing loops for the keys, and cancels the loops of all other keys.
func (s *loopSet[K]) runFor(keys []K) {
	for key, cancel := range s.cancels {
		if !slices.Contains(keys, key) {
			cancel()
			delete(s.cancels, key)
		}
	}
	for _, key := range keys {
		if s.cancels[key] == nil {
			ctx, cancel := context.WithCancel(s.ctx)
			s.cancels[key] = cancel
			s.group.Go(func() error { return s.loop(ctx, key) })
		}
	}
}

// stop cancels all loops, waits for them, and returns the first error.
func (s *loopSet[K]) stop() error {
	s.runFor(nil)
	return s.group.Wait()
}
