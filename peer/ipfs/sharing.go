package ipfs

import (
	"context"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/exchange"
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
