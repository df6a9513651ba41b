package exchange

import (
	"context"
	"errors"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
)

// fromOutside returns a block from the wider network or a gateway.
func (s *session) fromOutside(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if s.gatewaysFor(ctx) == nil {
		return s.network().getBlock(ctx, c)
	}
	ctx, cancel := context.WithCancel(ctx)
	r := &race{session: s, cid: c, results: make(chan raceResult)}
	defer r.requests.Wait()
	defer cancel()
	s.ranking.awaitSample(ctx)
	for ctx.Err() == nil {
		if block, err := r.run(ctx, s.gatewaysFor(ctx)); !errors.Is(err, errListReplaced) {
			return block, err
		}
	}
	return nil, ctx.Err()
}

// allFromOutside is fromOutside for several blocks, which it sends to out. It returns a function
// that ends the search for one block, and one that runs until ctx ends or no search is left.
func (s *session) allFromOutside(ctx context.Context, cids []cid.Cid,
	out chan<- blocks.Block) (drop func(cid.Cid), run func()) {
	type want struct {
		ctx    context.Context
		cancel context.CancelFunc
	}
	wants := make(map[cid.Cid]want, len(cids))
	for _, c := range cids {
		var w want
		w.ctx, w.cancel = context.WithCancel(ctx)
		wants[c] = w
	}
	find := func(_ context.Context, c cid.Cid) blocks.Block {
		block, _ := s.fromOutside(wants[c].ctx, c) // the caller counts the blocks
		return block
	}
	return func(c cid.Cid) { wants[c].cancel() }, func() { s.fetch(ctx, cids, find, out) }
}

var errListReplaced = errors.New("the list of gateways was replaced")

// race gets one block from the first outside source that sends it.
type race struct {
	session      *session
	cid          cid.Cid
	requests     sync.WaitGroup
	results      chan raceResult
	networkAsked bool // bitswap can lose a want that is cancelled and repeated at once
}

// raceResult is a block, or a failure of a source. A gateway may send the block after a failure.
type raceResult struct {
	from  *gateway // nil: the wider network
	block blocks.Block
	err   error
}

// run asks the best source, and the others if that fails or is late.
func (r *race) run(ctx context.Context, list *gatewayList) (blocks.Block, error) {
	listed, cancel := context.WithCancel(ctx)
	defer cancel()
	start := func(attempts []*attempt) {
		for _, a := range attempts {
			switch {
			case a.began.IsZero():
			case a.gateway == nil:
				r.askNetwork(ctx)
			default:
				r.askGateway(listed, a, list.denied)
			}
		}
	}
	ranking := &r.session.ranking
	all, best := ranking.plan(list.all)
	var result raceResult
	defer func() { ranking.finish(all, result) }()
	start(all)
	for {
		var check <-chan time.Time
		if best != nil && len(all) > 1 {
			check = time.After(ranking.timeLeft(best))
		}
		var failed bool
		select {
		case result = <-r.results:
			bitswapOff := ipld.IsNotFound(result.err) && len(all) > 1
			if result.err == nil || result.from == nil && !bitswapOff {
				return result.block, result.err
			}
			failed = best != nil && result.from == best.gateway
		case <-check:
			failed = ranking.timeLeft(best) <= 0
		case <-list.replaced:
			return nil, errListReplaced
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if failed {
			start(ranking.failOver(all, best))
			best = nil
		}
	}
}

func (r *race) askNetwork(ctx context.Context) {
	if r.networkAsked {
		return
	}
	r.networkAsked = true
	r.requests.Go(func() {
		block, err := r.session.network().getBlock(ctx, r.cid)
		_ = syncs.Send(ctx, r.results, raceResult{nil, block, err}) // or the race is over
	})
}

func (r *race) askGateway(ctx context.Context, a *attempt, denied func(cid.Cid) bool) {
	r.requests.Go(func() {
		a.gateway.get(ctx, r.cid, a.likely, denied, func(block blocks.Block, err error) {
			_ = syncs.Send(ctx, r.results, raceResult{a.gateway, block, err}) // or the race is over
		})
	})
}
