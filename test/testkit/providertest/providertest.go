// Package providertest imitates a distant provider of blocks, and counts round trips to it.
package providertest

import (
	"context"
	"runtime/metrics"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/exchange/offline"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

// Provider is an exchange that answers all open requests when the process has become idle. Its
// counts thus do not depend on the machine's speed. Tests that use it must not be parallel.
type Provider struct {
	exchange.Interface

	mu      sync.Mutex
	counts  Counts
	waiting int           // blocks of this round trip
	answer  chan struct{} // closed at its end
}

// Counts describe the requests that a provider has received.
type Counts struct {
	RoundTrips, Blocks int
	Widest             int // the most blocks in one round trip
}

// New returns a provider of the content, and a block service that fetches from it into a store.
func New(t testing.TB, from *Content,
	into blockstore.Blockstore) (*Provider, blockservice.BlockService) {
	p := &Provider{Interface: offline.Exchange(from.Store), answer: make(chan struct{})}
	var running sync.WaitGroup
	running.Go(func() { p.serve(t.Context()) })
	t.Cleanup(running.Wait)
	return p, blockservice.New(into, p)
}

// Take returns the counts, and resets them.
func (p *Provider) Take() (counts Counts) {
	p.mu.Lock()
	defer p.mu.Unlock()
	counts, p.counts = p.counts, Counts{}
	return counts
}

func (p *Provider) serve(ctx context.Context) {
	const idlePolls = 3 // a goroutine in a system call looks idle
	for idle, seen := 0, 0; syncs.Sleep(ctx, time.Millisecond); {
		p.mu.Lock()
		if idle++; p.waiting == 0 || p.waiting != seen || othersAreRunning() {
			idle, seen = 0, p.waiting
		}
		if idle == idlePolls {
			p.counts.RoundTrips++
			p.counts.Widest = max(p.counts.Widest, p.waiting)
			close(p.answer)
			p.answer, p.waiting, seen = make(chan struct{}), 0, 0
		}
		p.mu.Unlock()
	}
}

func othersAreRunning() bool {
	samples := []metrics.Sample{{Name: "/sched/goroutines/running:goroutines"},
		{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64()+samples[1].Value.Uint64() > 1
}

// await waits for the end of the round trip.
func (p *Provider) await(ctx context.Context, blocks int) error {
	p.mu.Lock()
	p.waiting += blocks
	p.counts.Blocks += blocks
	answer := p.answer
	p.mu.Unlock()
	if blocks > 0 {
		select {
		case <-answer:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// GetBlock implements exchange.Fetcher.
func (p *Provider) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := p.await(ctx, 1); err != nil {
		return nil, err
	}
	return p.Interface.GetBlock(ctx, c)
}

// GetBlocks implements exchange.Fetcher.
func (p *Provider) GetBlocks(ctx context.Context, cids []cid.Cid) (<-chan blocks.Block, error) {
	if err := p.await(ctx, len(cids)); err != nil {
		return nil, err
	}
	return p.Interface.GetBlocks(ctx, cids)
}
