package exchange

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/go-cid"
	"golang.org/x/time/rate"

	"github.com/underlay/underlay/test/testkit"
)

// Wide fetches are cancelled while their provider reports missing blocks. Bitswap then broadcasts
// some wants after their end.
func TestCancelledFetchesLeaveNoWants(t *testing.T) {
	t.Parallel()
	client, provider := newNode(t), newNode(t)
	provider.Exchange.bitswap = bitswap.New(t.Context(), bsnet.NewFromIpfsHost(provider.host), nil,
		provider.store)
	network := bitswap.New(t.Context(), bsnet.NewFromIpfsHost(client.host), nil, client.store)
	client.Exchange.bitswap = network
	client.orphans = newOrphanSweeper(network, client.sessionLimiter.limiter)
	testkit.Connect(t, client.host, provider.host)
	const rounds, width = 12, 200
	list := makeBlocks(1+rounds*width, 10)
	var searching sync.WaitGroup
	t.Cleanup(searching.Wait)
	searching.Go(func() { _, _ = client.GetBlock(t.Context(), list[0].Cid()) })
	for round := range slices.Chunk(list[1:], width) {
		provider.put(t, round[0], round[width/2])
		session := client.NewSession(t.Context())
		_, err := session.GetBlock(t.Context(), round[0].Cid())
		testkit.Must(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // the session may drop the provider
		var calls sync.WaitGroup
		for _, b := range round[1:] {
			calls.Go(func() { _, _ = session.GetBlock(ctx, b.Cid()); cancel() })
		}
		calls.Wait()
		cancel()
	}
	testkit.Eventually(t, 20*time.Second, "only the running search has a want", func() bool {
		return slices.Equal(network.GetWantlist(), []cid.Cid{list[0].Cid()})
	})
}

// laggingNetwork has wants that no cancellation removes.
type laggingNetwork struct {
	*bitswap.Bitswap
	wants atomic.Pointer[[]cid.Cid]
}

func (n *laggingNetwork) GetWantlist() []cid.Cid { return slices.Clone(*n.wants.Load()) }

func TestSessionsSlowDownWhileBitswapLags(t *testing.T) {
	t.Parallel()
	client, limiter := newNode(t), rate.NewLimiter(sessionRate, sessionBurst)
	network := &laggingNetwork{
		Bitswap: bitswap.New(t.Context(), bsnet.NewFromIpfsHost(client.host), nil, client.store)}
	defer network.Close()
	var wants []cid.Cid
	for _, b := range makeBlocks(maxLaggingWants+1, 10) {
		wants = append(wants, b.Cid())
	}
	network.wants.Store(&wants)
	sweeper := newOrphanSweeper(network, limiter)
	defer sweeper.close()
	sweeper.track(wants...)()
	testkit.Eventually(t, 20*time.Second, "new sessions are slowed down",
		func() bool { return limiter.Limit() == laggingRate })
	network.wants.Store(new([]cid.Cid))
	testkit.Eventually(t, 20*time.Second, "they have their usual rate",
		func() bool { return limiter.Limit() == sessionRate })
}
