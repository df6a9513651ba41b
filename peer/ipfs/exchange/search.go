package exchange

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
)

// The members are asked again after growing pauses, while the wider network is searched. The one
// that has a block may have been slow or away, or may have got it since.
const (
	firstPause = 2 * time.Second
	lastPause  = 30 * time.Second
)

// A session of the wider network is revived after it has got no block for sessionStallTime, and one
// attempt lasts for reviveTimeout.
const (
	sessionStallTime = 5 * time.Second
	reviveTimeout    = 20 * time.Second
)

// search returns a block from the wider network, or from a gateway or a member if that is sooner.
func (s *session) search(ctx context.Context, network exchange.Fetcher,
	c cid.Cid) (blocks.Block, error) {
	s.searches.Add(1)
	defer s.searches.Add(-1)
	ctx, cancel := context.WithCancel(ctx)
	var others sync.WaitGroup
	var late, sent blocks.Block
	others.Go(func() {
		defer cancel()
		for n := 0; late == nil && syncs.Sleep(ctx, syncs.Backoff(firstPause, lastPause, n)); n++ {
			others.Go(func() { s.revive(ctx, c) })
			late = s.retryCluster(ctx, c)
		}
	})
	others.Go(func() {
		defer cancel()
		sent = s.fromGateways(ctx, c)
	})
	block, err := network.GetBlock(ctx, c)
	if err == nil {
		s.lastExternal.Store(&externalFetch{at: time.Now()})
	} else if ipld.IsNotFound(err) && s.hasGateways(ctx) { // bitswap is turned off
		<-ctx.Done()
		err = ctx.Err()
	} else if s.lifetime != nil { // if it ends just before ctx, bitswap names no cause
		err = cmp.Or(s.lifetime.Err(), err)
	}
	cancel()
	others.Wait()
	if other := cmp.Or(late, sent); other != nil {
		return other, nil
	}
	return block, err
}

// searchAll is search for several blocks. It sends each to out once.
func (s *session) searchAll(ctx context.Context, cids []cid.Cid, out chan<- blocks.Block) {
	s.searches.Add(1)
	defer s.searches.Add(-1)
	ctx, cancel := context.WithCancel(ctx)
	var others sync.WaitGroup
	defer others.Wait()
	defer cancel()
	network, err := s.network(ctx)
	if err != nil {
		return // the caller counts the received blocks
	}
	found, err := network.GetBlocks(ctx, cids)
	if err != nil {
		return
	}
	sent := make(chan blocks.Block)
	drop, queryGateways := s.allFromGateways(ctx, cids, sent)
	if s.hasGateways(ctx) {
		others.Go(queryGateways)
	}
	missing := slices.Clone(cids)
	pause := time.NewTimer(firstPause)
	defer pause.Stop()
	for n := 1; len(missing) > 0 && ctx.Err() == nil; {
		var block blocks.Block
		select {
		case block = <-found:
			if block != nil {
				s.lastExternal.Store(&externalFetch{at: time.Now()})
			} else if found = nil; !s.hasGateways(ctx) {
				return
			}
		case block = <-sent:
		case <-pause.C:
			one := missing[rand.IntN(len(missing))]
			others.Go(func() { s.revive(ctx, one) })
			missing = s.fetch(ctx, missing, func(ctx context.Context, c cid.Cid) blocks.Block {
				late := s.retryCluster(ctx, c)
				if late != nil {
					drop(c)
				}
				return late
			}, out)
			pause.Reset(syncs.Backoff(firstPause, lastPause, n))
			n++
		case <-ctx.Done():
		}
		if block != nil && slices.Contains(missing, block.Cid()) {
			missing = slices.DeleteFunc(missing, block.Cid().Equals)
			drop(block.Cid())
			_ = syncs.Send(ctx, out, block) // the loop checks ctx
		}
	}
}

// revive asks for a block in a new session of the wider network, if this one has stalled. A session
// of bitswap drops a peer after 16 negative or late replies in a row, and without peers it sends no
// further wants. It sees the replies to the new session too, and so gets the block and its peer.
func (s *session) revive(ctx context.Context, c cid.Cid) {
	last := s.lastExternal.Load()
	if last == nil || time.Since(last.at) < sessionStallTime || s.reviving.Swap(true) {
		return
	}
	defer s.reviving.Store(false)
	ctx, cancel := context.WithTimeout(ctx, reviveTimeout)
	defer cancel()
	if s.awaitLimiter(ctx) == nil {
		_, _ = s.bitswap.GetBlock(ctx, c) // the waiting search gets the block
	}
}

// retryCluster is fromCluster, but reads this node's store first. The wider network reports only
// the blocks that are stored after its search has begun. retryCluster has the timeout of a bulk
// fetch, because a busy member may need long to read a large block.
func (s *session) retryCluster(ctx context.Context, c cid.Cid) blocks.Block {
	if block, err := s.blocks.Get(ctx, c); err == nil {
		return block
	}
	return s.fromCluster(Bulk(ctx), c)
}

// fromMembers returns the block if a member has it, or nil. Without a wider network that result is
// final, so it waits for a member that has just become slow, with the timeout of a bulk fetch.
func (s *session) fromMembers(ctx context.Context, c cid.Cid) blocks.Block {
	if !s.membersOnly {
		return s.queryMembers(ctx, c)
	}
	for began := time.Now(); ; ctx = Bulk(ctx) {
		calledAt := time.Now()
		skipped := s.members.slow(ctx, calledAt)
		block := s.queryMembers(ctx, c)
		doubtful := skipped || s.members.slow(ctx, calledAt)
		if block != nil || !doubtful || time.Since(began) > bulkIdleTimeout ||
			!syncs.Sleep(ctx, idleTimeout/10) {
			return block
		}
	}
}
