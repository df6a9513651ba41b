package ipfs

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

const (
	// lookupAfter is how long a shared fetch waits for its first download before it looks up its root.
	lookupAfter = 500 * time.Millisecond
	// The limits of those lookups: how many run at once, and the time and the results of each.
	maxLookups    = 8
	lookupTimeout = 10 * time.Second
	maxProviders  = 10
)

// Sharing divides the downloads of a fetch among the holders of its pin.
type Sharing interface {
	// Get is an exchange.Downloader.
	Get(context.Context, cid.Cid, exchange.Sources) (block.Block, error)
	// Done is called when any block of the fetch is stored, or has failed.
	Done(c cid.Cid, stored bool)
}

// sharedGetter calls Sharing.Done after each block.
type sharedGetter struct {
	ipld.NodeGetter
	sharing Sharing // may be nil
}

// Get implements ipld.NodeGetter.
func (g sharedGetter) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	node, err := g.NodeGetter.Get(ctx, c)
	if g.sharing != nil {
		g.sharing.Done(c, err == nil)
	}
	return node, err
}

// withRootLookup returns a downloader that dials the providers of a root if the first download is
// late. Many nodes announce only roots, and a holder that got the root from a member has not looked
// for them. The lookup ends with ctx, and is one of the helpers.
func (p *LocalPins) withRootLookup(ctx context.Context, helpers *sync.WaitGroup, root cid.Cid,
	get exchange.Downloader) exchange.Downloader {
	var started sync.Once
	var downloaded atomic.Bool
	lookUp := func() {
		if syncs.Sleep(ctx, lookupAfter) && !downloaded.Load() {
			p.dialProviders(ctx, root)
		}
	}
	return func(ctx context.Context, c cid.Cid, from exchange.Sources) (block.Block, error) {
		outside := from.Outside
		from.Outside = func(ctx context.Context, c cid.Cid) (block.Block, error) {
			started.Do(func() { helpers.Go(lookUp) })
			b, err := outside(ctx, c)
			if err == nil {
				downloaded.Store(true)
			}
			return b, err
		}
		return get(ctx, c, from)
	}
}

// dialProviders connects to the nodes that announce a block. A failure only costs time.
func (p *LocalPins) dialProviders(ctx context.Context, c cid.Cid) {
	conf, err := p.node.Repo.Config()
	if err != nil || syncs.Send(ctx, p.lookups, struct{}{}) != nil {
		return
	}
	defer func() { <-p.lookups }()
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var dials sync.WaitGroup
	defer dials.Wait()
	for provider := range p.node.ContentDiscovery.FindProvidersAsync(ctx, c, maxProviders) {
		if !slices.Contains(conf.Routing.IgnoreProviders, provider.ID.String()) {
			dials.Go(func() { _ = p.node.PeerHost.Connect(ctx, provider) })
		}
	}
}
