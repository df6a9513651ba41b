package exchange

import (
	"context"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/callopts"
)

// Sources are a session's two ways to a verified block.
type Sources struct {
	// Cluster returns nil if the block is neither stored here nor sent by a member.
	Cluster func(context.Context, cid.Cid) blocks.Block
	// Outside searches the wider network and the gateways, and keeps asking the members.
	Outside func(context.Context, cid.Cid) (blocks.Block, error)
}

// Downloader gets a block that no member had, from one of the sources.
type Downloader func(context.Context, cid.Cid, Sources) (blocks.Block, error)

// WithDownloader returns a context in which GetBlock calls d for each block that no member has.
func WithDownloader(ctx context.Context, d Downloader) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.downloader = d })
}

// download returns a block that no member had.
func (s *session) download(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if d := optionsOf(ctx).downloader; d != nil {
		return d(ctx, c, Sources{Cluster: s.retryCluster, Outside: s.search})
	}
	return s.search(ctx, c)
}
