package blocks

import (
	"context"
	"errors"
	"slices"

	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// maxPutBlocks bounds the blocks of one put, so that other writers can interleave.
const maxPutBlocks = 256

// Blockstore returns a blockstore that reads and stores blocks by their CIDs. Boxo's would lose the
// codec, and its keys cost a third of a small read. byKeys is that one, which still lists and
// deletes the blocks.
func (s *Store) Blockstore(byKeys blockstore.Blockstore) blockstore.Blockstore {
	return cidStore{byKeys, s}
}

type cidStore struct {
	blockstore.Blockstore
	store *Store
}

// Has implements blockstore.Blockstore.
func (s cidStore) Has(ctx context.Context, c cid.Cid) (bool, error) {
	return s.store.has(ctx, c.Hash())
}

// Get implements blockstore.Blockstore.
func (s cidStore) Get(ctx context.Context, c cid.Cid) (block.Block, error) {
	data, err := s.store.get(ctx, c.Hash())
	if err != nil {
		return nil, asBlockError(c, err)
	}
	return block.NewBlockWithCid(data, c)
}

// GetSize implements blockstore.Blockstore.
func (s cidStore) GetSize(ctx context.Context, c cid.Cid) (int, error) {
	size, err := s.store.size(ctx, c.Hash())
	if err != nil {
		return -1, asBlockError(c, err)
	}
	return size, nil
}

func asBlockError(c cid.Cid, err error) error {
	if errors.Is(err, datastore.ErrNotFound) {
		return ipld.ErrNotFound{Cid: c}
	}
	return err
}

// Put implements blockstore.Blockstore.
func (s cidStore) Put(ctx context.Context, b block.Block) error {
	return s.store.put(ctx, classOf(ctx), blockOf(ctx, b.Cid(), b.RawData()))
}

// PutMany implements blockstore.Blockstore. It is not atomic.
func (s cidStore) PutMany(ctx context.Context, all []block.Block) error {
	for some := range slices.Chunk(all, maxPutBlocks) {
		packed := make([]packs.Block, len(some))
		for i, b := range some {
			packed[i] = blockOf(ctx, b.Cid(), b.RawData())
		}
		if err := s.store.put(ctx, classOf(ctx), packed...); err != nil {
			return err
		}
	}
	return nil
}
