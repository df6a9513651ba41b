package exchange

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

// A session of bitswap is revived after it has got no block for sessionStallTime, and one attempt
// lasts for reviveTimeout. The peers of a reused session have reuseTimeout for the first block.
const (
	sessionStallTime = 500 * time.Millisecond
	reviveTimeout    = 20 * time.Second
	reuseTimeout     = 250 * time.Millisecond
)

// networkSession is a session's access to the wider network. It holds a token of the session
// limiter while it has a session of bitswap and an unanswered search. A search that has failed
// stays unanswered, so its token is spent. Any goroutine may use it.
type networkSession struct {
	x        *Exchange
	lifetime context.Context // nil: the owner calls close
	opening  chan struct{}   // has an element while a caller is in open
	reserved chan struct{}   // see wantLimiter.acquire
	reviving atomic.Bool
	used     atomic.Bool // a block has been requested
	found    atomic.Bool // a block has come from any outside source

	mu         sync.Mutex
	bitswap    *bitswapSession // nil until needed, and after close
	unanswered int
	suppliedAt time.Time // when bitswap last got a block; zero: never
}

func newNetworkSession(lifetime context.Context, x *Exchange) *networkSession {
	return &networkSession{x: x, lifetime: lifetime, opening: make(chan struct{}, 1),
		reserved: make(chan struct{}, window)}
}

// beginSearch counts a search. Only a running search may call getBlock and getBlocks.
func (n *networkSession) beginSearch() {
	n.x.searches.Add(1)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.unanswered++; n.unanswered == 1 && n.bitswap != nil {
		n.x.sessionLimiter.charge()
	}
}

// endSearch ends a search, which is answered if it got all its blocks from any source.
func (n *networkSession) endSearch(answered bool) {
	n.x.searches.Add(-1)
	if !answered {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.unanswered--; n.unanswered == 0 && n.bitswap != nil {
		n.x.sessionLimiter.refund()
	}
}

// open returns the fetcher of the wider network. It waits for a token if it has to start a session
// of bitswap.
func (n *networkSession) open(ctx context.Context) (exchange.Fetcher, error) {
	sessions, ok := n.x.bitswap.(exchange.SessionExchange)
	if !ok {
		return n.x.bitswap, nil
	}
	if err := syncs.Send(ctx, n.opening, struct{}{}); err != nil {
		return nil, err
	}
	defer func() { <-n.opening }()
	n.mu.Lock()
	s := n.bitswap
	n.mu.Unlock()
	if s != nil {
		return s, nil
	}
	owner := cmp.Or(n.lifetime, ctx)
	if err := owner.Err(); err != nil {
		return nil, err
	}
	if err := n.x.sessionLimiter.take(ctx); err != nil {
		return nil, err
	}
	detached, cancel := context.WithCancel(context.WithoutCancel(owner))
	s = &bitswapSession{Fetcher: sessions.NewSession(detached), close: cancel, opened: time.Now()}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.bitswap = s
	if n.lifetime != nil {
		context.AfterFunc(n.lifetime, n.close)
	}
	return s, nil
}

// close ends the session of bitswap, or leaves it to the next fetch if it was successful.
func (n *networkSession) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.bitswap == nil:
	case n.unanswered == 0 && !n.suppliedAt.IsZero():
		n.x.idleSessions.put(n.bitswap)
	default:
		n.bitswap.close()
	}
	n.bitswap = nil
}

// getBlock returns a block from the wider network. Only the first one may come from a session of
// the pool, whose peers would slow down the whole fetch if they are the wrong ones.
func (n *networkSession) getBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if !n.x.membersOnly && !n.used.Swap(true) && !optionsOf(ctx).noReuse {
		if s := n.x.idleSessions.get(); s != nil {
			return n.fromReused(ctx, s, c)
		}
	}
	return n.fromOwn(ctx, c)
}

// fromReused asks a session of the pool. Its peers may be gone or silent, so a new session joins
// the search after reuseTimeout. The token of the new one pays for both.
func (n *networkSession) fromReused(ctx context.Context, s *bitswapSession,
	c cid.Cid) (blocks.Block, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		late   bool
		own    blocks.Block
		ownErr error
	)
	stop := syncs.RunAfter(ctx, reuseTimeout, func(ctx context.Context) {
		defer cancel()
		late = true
		own, ownErr = n.fromOwn(ctx, c)
	})
	began := time.Now()
	block, err := s.GetBlock(ctx, c)
	stop()
	if err == nil || late {
		n.x.idleSessions.noteReuse(s, time.Since(began))
	}
	if err == nil && !late {
		n.x.idleSessions.put(s)
		return block, nil
	}
	s.close()
	if err != nil && late {
		return own, ownErr
	}
	return block, err
}

// fromOwn asks the fetch's own session of bitswap.
func (n *networkSession) fromOwn(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	fetcher, err := n.open(ctx)
	if err != nil {
		return nil, err
	}
	release, err := n.x.wantLimiter.acquire(ctx, n.reserved)
	if err != nil {
		return nil, err
	}
	defer release()
	defer syncs.RunAfter(ctx, sessionStallTime, func(ctx context.Context) { n.revive(ctx, c) })()
	block, err := fetcher.GetBlock(ctx, c)
	if err == nil {
		n.noteSupply()
	} else if n.lifetime != nil { // if it ends just before ctx, bitswap names no cause
		err = cmp.Or(n.lifetime.Err(), err)
	}
	return block, err
}

// getBlocks sends blocks from the wider network to out, until that has no more or ctx ends. The
// caller counts them.
func (n *networkSession) getBlocks(ctx context.Context, cids []cid.Cid, out chan<- blocks.Block) {
	n.used.Store(true)
	fetcher, err := n.open(ctx)
	if err != nil {
		return
	}
	found, err := fetcher.GetBlocks(ctx, cids)
	if err != nil {
		return
	}
	for block := range found {
		n.noteSupply()
		if syncs.Send(ctx, out, block) != nil {
			return
		}
	}
}

// revive asks for a block in a new session of the wider network, if this one has stalled. A session
// of bitswap drops a peer after 16 negative or late replies in a row, and without peers it sends no
// further wants. It sees the replies to the new session too, and so gets the block and its peer.
func (n *networkSession) revive(ctx context.Context, c cid.Cid) {
	if !n.found.Load() || !n.isSilent() || n.reviving.Swap(true) {
		return
	}
	defer n.reviving.Store(false)
	ctx, cancel := context.WithTimeout(ctx, reviveTimeout)
	defer cancel()
	if n.x.sessionLimiter.take(ctx) != nil {
		return
	}
	// The waiting search gets the block, and may cancel this call first.
	if _, err := n.x.bitswap.GetBlock(ctx, c); err == nil || !n.isSilent() {
		n.x.sessionLimiter.refund()
	}
}

// noteSupply notes a block from the fetch's own session of bitswap.
func (n *networkSession) noteSupply() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.suppliedAt.IsZero() && n.bitswap != nil {
		n.bitswap.firstBlock = time.Since(n.bitswap.opened)
	}
	n.suppliedAt = time.Now()
}

// isSilent reports whether the session of bitswap has got no block for sessionStallTime.
func (n *networkSession) isSilent() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Since(n.suppliedAt) >= sessionStallTime
}
