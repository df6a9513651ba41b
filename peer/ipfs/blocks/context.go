package blocks

import (
	"context"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	block "github.com/ipfs/go-block-format"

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
	codec       optional[uint64] // of the blocks; without it they are raw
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
func blockOf(ctx context.Context, hash multihash.Multihash, data []byte) packs.Block {
	o, codec := optionsOf(ctx), uint64(cid.Raw)
	if o.codec.isSet {
		codec = o.codec.value
	}
	return packs.Block{Hash: hash, Codec: codec, Data: data, Copy: o.caller == replicator}
}

// WithCodecs returns a blockstore that passes the codecs of blocks to the store below. A datastore
// gets only their hashes.
func WithCodecs(below blockstore.Blockstore) blockstore.Blockstore { return codecStore{below} }

type codecStore struct{ blockstore.Blockstore }

// Put implements blockstore.Blockstore.
func (c codecStore) Put(ctx context.Context, b block.Block) error {
	return c.Blockstore.Put(withCodec(ctx, b.Cid().Type()), b)
}

// PutMany implements blockstore.Blockstore, with one call for each codec.
func (c codecStore) PutMany(ctx context.Context, all []block.Block) error {
	byCodec := make(map[uint64][]block.Block, 2)
	for _, b := range all {
		codec := b.Cid().Type()
		byCodec[codec] = append(byCodec[codec], b)
	}
	for codec, some := range byCodec {
		if err := c.Blockstore.PutMany(withCodec(ctx, codec), some); err != nil {
			return err
		}
	}
	return nil
}

func withCodec(ctx context.Context, codec uint64) context.Context {
	if codec == cid.Raw {
		return ctx
	}
	return callopts.With(ctx, func(o *callOptions) { o.codec = optionalOf(codec) })
}
