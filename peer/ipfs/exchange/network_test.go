package exchange

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

// timedNetwork is a wider network with sessions, in virtual time.
type timedNetwork struct {
	*fakeBitswap
	transfer        func(context.Context) // takes the time of one block
	sessions, wants atomic.Int64          // the open ones
}

// newTimedNode returns a node whose wider network sends some blocks after latency.
func newTimedNode(t *testing.T, list ...blocks.Block) (*node, *timedNetwork) {
	n := newSimulatedCluster(t, 1)[0]
	n.bitswap.add(list...)
	w := &timedNetwork{fakeBitswap: n.bitswap,
		transfer: func(ctx context.Context) { syncs.Sleep(ctx, latency) }}
	n.Exchange.bitswap = w
	return n, w
}

func (n *timedNetwork) NewSession(ctx context.Context) exchange.Fetcher {
	n.sessions.Add(1)
	context.AfterFunc(ctx, func() { n.sessions.Add(-1) })
	return n
}

func (n *timedNetwork) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	n.wants.Add(1)
	defer n.wants.Add(-1)
	block, _ := n.fakeBitswap.GetBlock(ctx, c)
	if n.transfer(ctx); ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return block, nil
}

func (n *timedNetwork) GetBlocks(ctx context.Context, cids []cid.Cid) (<-chan blocks.Block, error) {
	out := make(chan blocks.Block)
	go func() {
		defer close(out)
		syncs.Parallel(cids, func(c cid.Cid) error {
			block, err := n.GetBlock(ctx, c)
			if err != nil {
				return err
			}
			return syncs.Send(ctx, out, block)
		})
	}()
	return out, nil
}

// inBackground calls f for each block, side by side, until the test ends.
func inBackground(t *testing.T, list []blocks.Block, f func(cid.Cid)) {
	var calls sync.WaitGroup
	t.Cleanup(calls.Wait)
	for _, b := range list {
		calls.Go(func() { f(b.Cid()) })
	}
	synctest.Wait()
}

// forEachWay runs a test in virtual time for each way to fetch a block.
func forEachWay(t *testing.T,
	test func(*testing.T, func(context.Context, exchange.Fetcher, cid.Cid) error)) {
	for way, fetch := range fetchers() {
		t.Run(way, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, fetch) }) })
	}
}

func TestSuccessfulSessionsReturnTheirTokens(t *testing.T) {
	forEachWay(t, func(t *testing.T, fetch func(context.Context, exchange.Fetcher, cid.Cid) error) {
		list := makeBlocks(sessionBurst+sessionRate, 10)
		n, _ := newTimedNode(t, list...)
		began := time.Now()
		for _, err := range syncs.Parallel(cidsOf(list), func(c cid.Cid) error {
			return fetch(t.Context(), n.NewSession(t.Context()), c)
		}) {
			testkit.Must(t, err)
		}
		if took := time.Since(began); took > 3*latency {
			t.Errorf("took %s", took)
		}
	})
}

// Sessions that find one block and then search in vain use up the tokens. Other sources need none.
func TestPileOfSearches(t *testing.T) {
	forEachWay(t, func(t *testing.T, fetch func(context.Context, exchange.Fetcher, cid.Cid) error) {
		list, ctx := makeBlocks(3+sessionBurst, 10), WithoutGateways(t.Context())
		n, network := newTimedNode(t, list[0])
		n.use(cid.Undef, serveBlocks(list[1]))
		inBackground(t, list[3:], func(c cid.Cid) {
			session := n.NewSession(ctx)
			_, _ = fetch(ctx, session, list[0].Cid()), fetch(ctx, session, c)
		})
		time.Sleep(2 * latency)
		inBackground(t, list[3:], func(c cid.Cid) { _ = fetch(ctx, n.NewSession(ctx), c) })
		if got := network.sessions.Load(); got > sessionBurst+sessionRate {
			t.Errorf("%d sessions are open", got)
		}
		if took := timed(t.Context(), fetch, n, list[1].Cid()); took != latency {
			t.Errorf("a block from a gateway took %s", took)
		}
		n.put(t, list[2])
		if took := timed(ctx, fetch, n, list[2].Cid()); took != firstPause {
			t.Errorf("a block from the cluster took %s", took)
		}
	})
}

func TestOnlySuccessfulSessionsAreReused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list, fetch := makeBlocks(2, 10), fetchers()["GetBlock"]
		n, network := newTimedNode(t, list[0])
		for i, step := range []struct{ block, open int64 }{{0, 1}, {0, 1}, {1, 0}, {0, 1}} {
			ctx, cancel := context.WithCancel(t.Context())
			timed(ctx, fetch, n.NewSession(ctx), list[step.block].Cid())
			cancel()
			synctest.Wait()
			if got := network.sessions.Load(); got != step.open {
				t.Errorf("%d sessions are open after step %d, want %d", got, i, step.open)
			}
		}
		time.Sleep(2 * maxIdleTime)
		if got := network.sessions.Load(); got != 0 {
			t.Errorf("%d sessions stay open", got)
		}
	})
}

// Reuse costs time and a search for providers if the next block is elsewhere.
func TestReuseIsRareWhileItIsSlower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pool sessionPool
		reuses := func(took time.Duration) (n int) {
			for range 1000 {
				pool.put(&bitswapSession{close: func() {}, opened: time.Now(), firstBlock: latency})
				if s := pool.get(); s != nil {
					n++
					pool.noteReuse(s, took)
				}
			}
			return n
		}
		if slower, faster := reuses(2*latency), reuses(latency/2); slower > 50 || faster < 800 {
			t.Errorf("%d reuses while they are slower, and then %d while they are faster", slower, faster)
		}
	})
}

// A session in the pool does not lead a fetch from members into the wider network.
func TestMembersOnlyReusesNoSession(t *testing.T) {
	forEachWay(t, func(t *testing.T, fetch func(context.Context, exchange.Fetcher, cid.Cid) error) {
		list := makeBlocks(2, 10)
		n, _ := newTimedNode(t, list...)
		testkit.Must(t, fetch(t.Context(), n, list[0].Cid()))
		if fetch(t.Context(), n.MembersOnly(), list[1].Cid()) == nil {
			t.Error("the block came from the wider network")
		}
	})
}

// The provider of the previous fetch is gone, or does not have the block.
func TestReusedSessionFindsAnotherProvider(t *testing.T) {
	t.Parallel()
	for way, fetch := range fetchers() {
		nodes, list := []*node{newNode(t), newNode(t), newNode(t), newNode(t)}, makeBlocks(3, 2000)
		for _, n := range nodes {
			n.Exchange.bitswap = bitswap.New(t.Context(), bsnet.NewFromIpfsHost(n.host), nil, n.store)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		for i, provider := range nodes[1:] {
			provider.put(t, list[i])
			testkit.Connect(t, nodes[0].host, provider.host)
			if err := fetch(ctx, nodes[0], list[i].Cid()); err != nil {
				t.Errorf("%s from provider %d: %v", way, i, err)
			}
			if i == 0 {
				testkit.Must(t, provider.host.Close())
			}
		}
	}
}

// Wide fetches stay within kubo's queue. Their missing blocks do not delay another session, and
// their own only for a while.
func TestWantsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list, fetch := makeBlocks(513, 10), fetchers()["GetBlock"]
		n, network := newTimedNode(t, list[0])
		var last exchange.Fetcher
		for range 3 {
			session := n.NewSession(t.Context())
			inBackground(t, list[1:], func(c cid.Cid) { _ = fetch(t.Context(), session, c) })
			last = session
		}
		if got := network.wants.Load(); got < 512 || got > 1024 {
			t.Errorf("%d wants are open", got)
		}
		if took := timed(t.Context(), fetch, n, list[0].Cid()); took != latency {
			t.Errorf("another session took %s", took)
		}
		if took := timed(t.Context(), fetch, last, list[0].Cid()); took == never || took > 3*wantLease {
			t.Errorf("a wide session took %s", took)
		}
	})
}

// peerlessNetwork has sessions that get no block until a new session has got one.
type peerlessNetwork struct {
	*timedNetwork
	revived chan struct{}
}

func (n peerlessNetwork) GetBlock(_ context.Context, c cid.Cid) (blocks.Block, error) {
	close(n.revived)
	return n.has[c], nil
}

// Blocks from a gateway do not hide that the session of bitswap has stalled.
func TestStalledSessionIsRevivedSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list, fetch := makeBlocks(2, 10), fetchers()["GetBlock"]
		n, network := newTimedNode(t, list...)
		revived := make(chan struct{})
		n.Exchange.bitswap = peerlessNetwork{network, revived}
		network.transfer = func(ctx context.Context) {
			select {
			case <-revived:
			case <-ctx.Done():
			}
		}
		n.use(cid.Undef, serveBlocks(list[0]))
		session := n.NewSession(t.Context())
		testkit.Must(t, fetch(t.Context(), session, list[0].Cid()))
		if took := timed(t.Context(), fetch, session, list[1].Cid()); took == never || took > headStart {
			t.Errorf("took %s", took)
		}
	})
}
