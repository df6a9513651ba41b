package exchange

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

// The members are asked again after growing pauses, while the wider network is searched. The one
// that has a block may have been slow or away, or may have got it since.
const (
	firstPause = 2 * time.Second
	lastPause  = 30 * time.Second
)

// search returns a block from outside the cluster, or from a member if that is sooner.
func (s *session) search(ctx context.Context, c cid.Cid) (block blocks.Block, err error) {
	defer s.orphans.track(c)()
	network := s.network()
	network.beginSearch()
	defer func() { network.endSearch(err == nil) }()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var late blocks.Block
	stopRetries := syncs.RunAfter(ctx, firstPause, func(ctx context.Context) {
		var revivals sync.WaitGroup
		defer revivals.Wait()
		defer cancel()
		for n := 1; ; n++ {
			revivals.Go(func() { network.revive(ctx, c) })
			late = s.retryCluster(ctx, c)
			if late != nil || !syncs.Sleep(ctx, syncs.Backoff(firstPause, lastPause, n)) {
				return
			}
		}
	})
	if block, err = s.fromOutside(ctx, c); err == nil {
		network.found.Store(true)
	}
	stopRetries()
	if late != nil {
		return late, nil
	}
	return block, err
}

// searchAll is search for several blocks. It sends each to out once. Without gateways, it asks the
// wider network for all blocks in one call. With gateways it does so only after a pause without a
// block, because missing blocks may then fill the window of allFromOutside.
func (s *session) searchAll(ctx context.Context, cids []cid.Cid, out chan<- blocks.Block) {
	defer s.orphans.track(cids...)()
	network, missing := s.network(), slices.Clone(cids)
	network.beginSearch()
	defer func() { network.endSearch(len(missing) == 0) }()
	ctx, cancel := context.WithCancel(ctx)
	var others sync.WaitGroup
	defer others.Wait()
	defer cancel()
	found, drop := make(chan blocks.Block), func(cid.Cid) {}
	askedAll := !s.hasGateways(ctx)
	run := func() { network.getBlocks(ctx, cids, found) }
	if !askedAll {
		drop, run = s.allFromOutside(ctx, cids, found)
	}
	ended := make(chan struct{})
	others.Go(func() { defer close(ended); run() })
	pause := time.NewTimer(firstPause)
	defer pause.Stop()
	for n, before := 1, len(missing); len(missing) > 0 && ctx.Err() == nil; {
		select {
		case block := <-found:
			network.found.Store(true)
			if slices.Contains(missing, block.Cid()) {
				missing = slices.DeleteFunc(missing, block.Cid().Equals)
				drop(block.Cid())
				_ = syncs.Send(ctx, out, block) // the loop checks ctx
			}
		case <-pause.C:
			rest := slices.Clone(missing)
			others.Go(func() { network.revive(ctx, rest[rand.IntN(len(rest))]) })
			if !askedAll && len(rest) == before && len(rest) > window {
				askedAll = true
				others.Go(func() { network.getBlocks(ctx, rest, found) })
			}
			missing = s.fetch(ctx, missing, func(ctx context.Context, c cid.Cid) blocks.Block {
				late := s.retryCluster(ctx, c)
				if late != nil {
					drop(c)
				}
				return late
			}, out)
			if ctx.Err() != nil { // fetch has not reported all missing blocks
				missing = rest
			}
			pause.Reset(syncs.Backoff(firstPause, lastPause, n))
			n, before = n+1, len(missing)
		case <-ended:
			return
		case <-ctx.Done():
		}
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
