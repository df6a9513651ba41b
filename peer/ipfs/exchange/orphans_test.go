package exchange

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/go-cid"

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
	client.Exchange.bitswap, client.orphans = network, newOrphanSweeper(network)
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
