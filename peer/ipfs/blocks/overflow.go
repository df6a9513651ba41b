package blocks

import (
	"context"
	"errors"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// Overflow extends the store for one request, with space somewhere else.
type Overflow interface {
	// Put stores blocks, either in this store by calling here, or in the other space.
	Put(ctx context.Context, all []block.Block, here func(context.Context) error) error
	// Get returns a block from the other space, or ipld.ErrNotFound.
	Get(ctx context.Context, c cid.Cid) (block.Block, error)
}

// overflowOf returns the overflow of the write of ctx, or nil. CacheOnly and ForReader have none.
func overflowOf(ctx context.Context) Overflow {
	o := optionsOf(ctx)
	if o.write == nil || o.caller.onlyReads() {
		return nil
	}
	return o.write.Overflow()
}

// putOrOverflow is putLocal through the overflow of ctx, if it has one.
func (s *Store) putOrOverflow(ctx context.Context, class packs.Class,
	all []packs.Block) (err error) {
	here := func(ctx context.Context) error { return s.putLocal(ctx, class, all...) }
	overflow := overflowOf(ctx)
	if overflow == nil || class != packs.Kept {
		return here(ctx)
	}
	named := make([]block.Block, len(all))
	for i, b := range all {
		named[i], err = block.NewBlockWithCid(b.Data, cid.NewCidV1(b.Codec, b.Hash))
		if err != nil {
			return err
		}
	}
	return overflow.Put(ctx, named, here)
}

// fromOverflow returns a block that is missing here, or datastore.ErrNotFound.
func fromOverflow(ctx context.Context, hash multihash.Multihash) ([]byte, error) {
	overflow := overflowOf(ctx)
	if overflow == nil {
		return nil, datastore.ErrNotFound
	}
	found, err := overflow.Get(ctx, cid.NewCidV1(cid.Raw, hash))
	if errors.Is(err, ipld.ErrNotFound{}) {
		return nil, datastore.ErrNotFound
	}
	if err != nil {
		return nil, err
	}
	return found.RawData(), nil
}
