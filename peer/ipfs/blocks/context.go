package blocks

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/callopts"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// callOptions are the options of a read, a put or a deletion. They travel in a context, because
// boxo's blockstore is between every caller and the store.
type callOptions struct {
	caller      callerKind
	whenFull    spacePolicy
	coldFrom    coldSource
	write       Write            // may be nil
	buffer      []byte           // see IntoBuffer
	unusedSince optional[uint32] // see IfUnusedSince
}

// optional is a value whose zero is valid too. A pointer would cost an allocation.
type optional[T any] struct {
	value T
	isSet bool
}

func optionalOf[T any](value T) optional[T] { return optional[T]{value, true} }

func optionsOf(ctx context.Context) callOptions { return callopts.Of[callOptions](ctx) }

// IfUnusedSince marks deletions that fail with packs.ErrInUse if the block was needed in the given
// generation or later.
func IfUnusedSince(ctx context.Context, generation uint32) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.unusedSince = optionalOf(generation) })
}

// IntoBuffer marks the read of one block. If the block is in a pack and fits into buffer, it is
// read there, which saves the allocation. It is then valid only until the caller reuses buffer.
func IntoBuffer(ctx context.Context, buffer []byte) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.buffer = buffer })
}

// blockOf returns a block that is put with ctx.
func blockOf(ctx context.Context, c cid.Cid, data []byte) packs.Block {
	return packs.Block{Hash: c.Hash(), Codec: c.Type(), Data: data,
		Copy: optionsOf(ctx).caller == replicator}
}
