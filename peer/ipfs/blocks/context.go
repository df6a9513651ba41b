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
	write       Write  // may be nil
	buffer      []byte // see IntoBuffer
	codec       uint64 // of the blocks, if hasCodec is set; otherwise they are raw
	unusedSince uint32 // a generation, if ifUnused is set

	hasCodec, ifUnused, offered                  bool
	cacheOnly, reader, noWait, overshoot, copies bool
	localOnly, cacheCold, identified, fromPlace  bool
}

func optionsOf(ctx context.Context) callOptions { return callopts.Of[callOptions](ctx) }

// CacheOnly marks reads and writes for clients that only read, such as gateway clients and
// other nodes. Blocks that are stored for them are only cached.
func CacheOnly(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.cacheOnly = true })
}

// IsCacheOnly reports whether CacheOnly has marked a context.
func IsCacheOnly(ctx context.Context) bool { return optionsOf(ctx).cacheOnly }

// ForReader marks a request that only reads. Its blocks are kept as usual, but if the store is full
// they are dropped, and the request continues.
func ForReader(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.reader = true })
}

// WithoutWaiting marks writes that fail immediately on a full store, instead of waiting for space.
func WithoutWaiting(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.noWait = true })
}

// AsOffered marks the writes of blocks that are fetched later if they do not fit now. Unlike others
// with WithoutWaiting, they do not even wait for the upload of a cold pack.
func AsOffered(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.offered, o.noWait = true, true })
}

// WithOvershoot marks small writes that are needed to remove content. They may exceed the limits a
// little, and do not wait for space.
func WithOvershoot(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.overshoot, o.noWait = true, true })
}

// IfUnusedSince marks deletions that fail with packs.ErrInUse if the block was needed in the given
// generation or later.
func IfUnusedSince(ctx context.Context, generation uint32) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.ifUnused, o.unusedSince = true, generation })
}

// IntoBuffer marks the read of one block. If the block is in a pack and fits into buffer, it is
// read there, which saves the allocation. It is then valid only until the caller reuses buffer.
func IntoBuffer(ctx context.Context, buffer []byte) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.buffer = buffer })
}

// AsCopies marks the writes of a holder that fetches a pin. No reader waits for these blocks, so
// they take little of the page cache.
func AsCopies(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.copies = true })
}

// WithoutCold marks reads that fail at once with packs.ErrCold if they need the cold place.
func WithoutCold(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.localOnly = true })
}

// FromPlace marks reads that ignore the cached copy of a cold block, which would hide its damage.
func FromPlace(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.fromPlace = true })
}

// blockOf returns a block that is put with ctx.
func blockOf(ctx context.Context, hash multihash.Multihash, data []byte) packs.Block {
	o := optionsOf(ctx)
	if !o.hasCodec {
		o.codec = cid.Raw
	}
	return packs.Block{Hash: hash, Codec: o.codec, Data: data, Copy: o.copies}
}

func classOf(ctx context.Context) packs.Class {
	if IsCacheOnly(ctx) {
		return packs.Cached
	}
	return packs.Kept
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
	return callopts.With(ctx, func(o *callOptions) { o.hasCodec, o.codec = true, codec })
}
