package ipfs

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// earlyProviders is the number of the ancestors' providers that a search returns before it has
// ended for the block itself. Bitswap takes only ten, and a provider of an ancestor may lack the
// block.
const earlyProviders = 5

// ancestorDiscovery finds the providers of a block, and those of its known ancestors. Many nodes
// announce only roots, and a fetch that has the root already would never find them.
type ancestorDiscovery struct {
	inner     routing.ContentDiscovery
	ancestors sync.Map // has a *[]cid.Cid for the CID of each running search
}

// Below returns a context whose fetches also ask the providers of some ancestors for their blocks.
// Undefined CIDs are skipped.
func (p *LocalPins) Below(ctx context.Context, ancestors ...cid.Cid) context.Context {
	return p.BelowWith(ctx,
		func(ctx context.Context, c cid.Cid, from exchange.Sources) (block.Block, error) {
			return from.Outside(ctx, c)
		}, ancestors...)
}

// BelowWith is Below with another downloader. After a [MissingError] from get, a fetch continues
// with the other blocks, and fails at its end.
func (p *LocalPins) BelowWith(ctx context.Context, get exchange.Downloader,
	ancestors ...cid.Cid) context.Context {
	return exchange.WithDownloader(ctx, p.withAncestors(ancestors, get))
}

func (p *LocalPins) withAncestors(ancestors []cid.Cid,
	get exchange.Downloader) exchange.Downloader {
	d, online := p.node.ContentDiscovery.(*ancestorDiscovery)
	if !online {
		return get
	}
	ancestors = slices.Compact(ancestors)
	return func(ctx context.Context, c cid.Cid, from exchange.Sources) (block.Block, error) {
		d.ancestors.Store(c, &ancestors)
		defer d.ancestors.CompareAndDelete(c, &ancestors)
		return get(ctx, c, from)
	}
}

// FindProvidersAsync implements routing.ContentDiscovery. most applies to each CID.
func (d *ancestorDiscovery) FindProvidersAsync(ctx context.Context, c cid.Cid,
	most int) <-chan peer.AddrInfo {
	own := d.inner.FindProvidersAsync(ctx, c, most)
	known, ok := d.ancestors.Load(c)
	if !ok {
		return own
	}
	out, ownEnded := make(chan peer.AddrInfo), make(chan struct{})
	var searches sync.WaitGroup
	var early atomic.Int32
	for _, ancestor := range *known.(*[]cid.Cid) {
		if !ancestor.Defined() || ancestor == c {
			continue
		}
		searches.Go(func() {
			for provider := range d.inner.FindProvidersAsync(ctx, ancestor, most) {
				if early.Add(1) > earlyProviders {
					<-ownEnded
				}
				_ = syncs.Send(ctx, out, provider) // the search ends with ctx too
			}
		})
	}
	go func() { // ends with the searches
		defer close(out)
		defer searches.Wait()
		defer close(ownEnded)
		for provider := range own {
			_ = syncs.Send(ctx, out, provider)
		}
	}()
	return out
}
