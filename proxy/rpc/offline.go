package rpc

import (
	"context"
	"fmt"
	"net/http"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/path/resolver"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// isOffline reports whether a request has kubo's option offline, or its deprecated spelling.
func isOffline(r *http.Request) bool {
	return option(r, "offline") || option(r, "local") || option(r, "L")
}

// withoutSearch keeps offline requests from searching the network. Kubo does that for the blocks at
// the end of a path, but not for the directories on the way. A command that may pin is limited only
// while it resolves paths, because kubo's pinner fetches blocks for an offline request too.
func withoutSearch(all blockstore.Blockstore, next http.Handler) http.Handler {
	// The exchange has asked the members before, but it does not wait for a slow one.
	fromMembers := func(ctx context.Context, c cid.Cid, _ exchange.Sources) (blocks.Block, error) {
		block, err := all.Get(ctx, c)
		if ipld.IsNotFound(err) {
			err = fmt.Errorf("block was not found locally (offline): %w", err) // clients match the text
		}
		return block, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !isOffline(r):
		case traitsOf(commandOf(r)).stores:
			r = withOptions(r, func(o *callOptions) { o.forPaths = fromMembers })
		default:
			r = r.WithContext(exchange.WithDownloader(r.Context(), fromMembers))
		}
		next.ServeHTTP(w, r)
	})
}

// limitedResolver applies callOptions.forPaths. It wraps the node's own resolver, which applies
// kubo's denylists.
type limitedResolver struct{ resolver.Resolver }

// ResolveToLastNode implements resolver.Resolver.
func (r limitedResolver) ResolveToLastNode(ctx context.Context,
	p path.ImmutablePath) (cid.Cid, []string, error) {
	if downloader := optionsOf(ctx).forPaths; downloader != nil {
		ctx = exchange.WithDownloader(ctx, downloader)
	}
	return r.Resolver.ResolveToLastNode(ctx, p)
}

// inputBlocks is this peer's blockstore for a command that both reads and writes. It reads the
// blocks of all peers, but reports only this peer's as present, so that the command skips no write.
type inputBlocks struct {
	blockstore.GCBlockstore
	all blockstore.Blockstore
}

// Get implements blockstore.Blockstore.
func (b inputBlocks) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	return b.all.Get(ctx, c)
}
