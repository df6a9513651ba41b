// Package prefetch lets the peers that will hold an upload fetch its blocks while it is still
// running. It pushes a small root to them while the pin is committed.
//
// Promise: an upload never waits for another peer, and pins nothing until it completes. The blocks
// of a cancelled upload belong to no pin, so every peer removes them when it needs their space.
//
// Not promised: that a peer gets every block this way. It fetches the rest once they are pinned.
//
// Start reading at [Prefetcher.Begin]; fetch.go is the receiving side.
package prefetch

import (
	"net/http"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Options configure a Prefetcher.
type Options struct {
	Blocks  blockstore.Blockstore
	Members exchange.SessionExchange      // gets blocks from other members only
	Offer   func(blocks.Block, []peer.ID) // see exchange.Exchange.Offer
	// Transport sends requests to the member whose ID is the host of the URL.
	Transport http.RoundTripper
	// NearlyFull reports whether pins and files have nearly filled this peer's storage.
	NearlyFull func() (bool, error)
}

// Prefetcher is one peer's part in spreading uploads. Its methods may be called from any goroutine.
type Prefetcher struct{ Options }

// New returns a peer's Prefetcher.
func New(o Options) *Prefetcher { return &Prefetcher{o} }
