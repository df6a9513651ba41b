package exchange

import (
	"context"

	blocks "github.com/ipfs/go-block-format"

	"github.com/underlay/underlay/internal/callopts"
	"github.com/underlay/underlay/peer/ipfs/coldread"
)

// Options describe the store of an exchange.
type Options struct {
	SyncBlocks func(context.Context) error // syncs it to the disk; may be nil
	// ReuseBuffers enables [WithPooledBuffer]. The store must keep no reference to the data of a
	// block.
	ReuseBuffers bool
	Cold         *coldread.Reads // may be nil
}

// callOptions travel in a context, because boxo's block service is between a caller and the
// exchange.
type callOptions struct {
	onStored   func([]blocks.Block) // may be nil
	scratch    *scratch             // see WithPooledBuffer; may be nil
	downloader Downloader           // may be nil

	bulk, noGateways, noReuse bool
}

func optionsOf(ctx context.Context) callOptions { return callopts.Of[callOptions](ctx) }

// Bulk marks a context for large fetches that are not urgent.
func Bulk(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.bulk = true })
}

// WithoutGateways marks a context whose blocks are not requested from other gateways.
func WithoutGateways(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.noGateways = true })
}

// WithoutReuse marks a fetch whose provider is about to connect. A used session of bitswap first
// asks its earlier providers, and a new connection gets only the wants that are being broadcast.
func WithoutReuse(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.noReuse = true })
}

// OnStored returns a context that calls f with all blocks that are stored with it. f must not
// block, and replaces any such function of ctx.
func OnStored(ctx context.Context, f func([]blocks.Block)) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.onStored = f })
}
