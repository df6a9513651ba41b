package exchange

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/go-cid"
	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/syncs"
)

// sweepEvery is the pause between two sweeps, while searches end or orphans remain.
const sweepEvery = 150 * time.Millisecond

// wantLister is the part of bitswap that a sweep needs.
type wantLister interface {
	exchange.SessionExchange
	GetWantlist() []cid.Cid
}

// orphanSweeper cancels the wants of bitswap that belong to no search. A session may send a want
// just after it has got or cancelled that block. Bitswap then ignores the reply, but keeps the want
// as sent, so the next search for the block asks nobody. Any goroutine may use the sweeper.
type orphanSweeper struct {
	ended   chan struct{} // has an element if a search has ended since the last sweep
	limiter *rate.Limiter // of new sessions
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	searches map[cid.Cid]int
}

// newOrphanSweeper returns a sweeper, which the caller closes. It slows down the limiter of new
// sessions while bitswap lags behind with closing the old ones. It does nothing if bitswap is off.
func newOrphanSweeper(network exchange.Interface, limiter *rate.Limiter) *orphanSweeper {
	ctx, cancel := context.WithCancel(context.Background())
	s := &orphanSweeper{ended: make(chan struct{}, 1), limiter: limiter, cancel: cancel,
		searches: make(map[cid.Cid]int)}
	if bitswap, ok := network.(wantLister); ok {
		s.running.Go(func() { s.run(ctx, bitswap) })
	}
	return s
}

func (s *orphanSweeper) close() {
	s.cancel()
	s.running.Wait()
}

// track records a search until end is called.
func (s *orphanSweeper) track(cids ...cid.Cid) (end func()) {
	s.count(cids, 1)
	return func() {
		s.count(cids, -1)
		syncs.Notify(s.ended)
	}
}

func (s *orphanSweeper) count(cids []cid.Cid, change int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range cids {
		if s.searches[c] += change; s.searches[c] == 0 {
			delete(s.searches, c)
		}
	}
}

// run cancels a want if two sweeps in a row find it. Bitswap may just be cancelling the others.
func (s *orphanSweeper) run(ctx context.Context, bitswap wantLister) {
	var suspects map[cid.Cid]bool
	for {
		if len(suspects) == 0 {
			select {
			case <-s.ended:
			case <-ctx.Done():
			}
		}
		if !syncs.Sleep(ctx, sweepEvery) {
			return
		}
		var orphans []cid.Cid
		earlier := suspects
		suspects = make(map[cid.Cid]bool)
		for _, c := range s.withoutSearch(bitswap.GetWantlist()) {
			if earlier[c] {
				orphans = append(orphans, c)
			} else {
				suspects[c] = true
			}
		}
		s.limiter.SetLimit(sessionRateFor(len(orphans) + len(suspects)))
		if len(orphans) > 0 {
			cancelWants(ctx, bitswap, orphans)
			syncs.Notify(s.ended) // that session may leave orphans too
		}
	}
}

func (s *orphanSweeper) withoutSearch(wants []cid.Cid) []cid.Cid {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(wants, func(c cid.Cid) bool { return s.searches[c] > 0 })
}

// cancelWants requests blocks and cancels the request, which is the only way to remove a want.
// Bitswap keeps those of other sessions.
func cancelWants(ctx context.Context, bitswap wantLister, wants []cid.Cid) {
	lifetime, end := context.WithCancel(ctx)
	defer end()
	call, cancel := context.WithCancel(lifetime)
	// a later sweep finds the remaining ones
	_, _ = bitswap.NewSession(lifetime).GetBlocks(call, wants)
	cancel()
	syncs.Sleep(ctx, sweepEvery) // the session handles both in the background
}
