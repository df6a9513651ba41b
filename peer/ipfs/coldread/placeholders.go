package coldread

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// placeholder has the CID and the size of a leaf, and decodes without links. Its bytes are wrong.
type placeholder struct{ block.Block }

// Placeholder returns the placeholder of a leaf, whose size comes from LeafSize on some member.
func Placeholder(c cid.Cid, size int) (block.Block, error) {
	header, ok := leafHeader(c, size)
	if !ok {
		return nil, fmt.Errorf("block %s cannot be a leaf of %d bytes", c, size)
	}
	data := make([]byte, size)
	copy(data, header)
	b, err := block.NewBlockWithCid(data, c)
	return placeholder{b}, err
}

// leafHeader returns the beginning of a leaf of this size, which any bytes may follow. For dag-pb
// it opens the field Data.
func leafHeader(c cid.Cid, size int) (header []byte, ok bool) {
	const dataField = 0x0a
	if c.Type() != cid.DagProtobuf {
		return nil, c.Type() == cid.Raw
	}
	for length := 2; length <= min(size, 1+binary.MaxVarintLen32); length++ {
		header = binary.AppendUvarint([]byte{dataField}, uint64(size-length))
		if len(header) == length {
			return header, true
		}
	}
	return nil, false
}

// LeafSize returns the size of a cold leaf for its placeholder, if its object is in the place. It
// asks the place at most once a minute for each object.
func (r *Reads) LeafSize(c cid.Cid) (size int, ok bool) {
	if !r.Enabled() || !r.isLeaf(c) {
		return 0, false
	}
	if size, ok = r.index.ConfirmedSize(c.Hash()); ok {
		_, ok = leafHeader(c, size)
	}
	return size, ok
}

// Placeholders returns a blockstore for readers that need only the links and sizes of blocks. It
// returns a placeholder for a cold leaf whose object is in the place, and refuses to store one.
// Other blocks are read from below, so a missing or unreadable one has its usual error.
func (r *Reads) Placeholders(below blockstore.Blockstore) blockstore.Blockstore {
	return placeholderStore{below, r}
}

type placeholderStore struct {
	blockstore.Blockstore
	reads *Reads
}

// Get implements blockstore.Blockstore.
func (s placeholderStore) Get(ctx context.Context, c cid.Cid) (block.Block, error) {
	if size, ok := s.reads.LeafSize(c); ok {
		return Placeholder(c, size)
	}
	return s.Blockstore.Get(ctx, c)
}

// Put implements blockstore.Blockstore.
func (s placeholderStore) Put(ctx context.Context, b block.Block) error {
	if err := refusePlaceholders(b); err != nil {
		return err
	}
	return s.Blockstore.Put(ctx, b)
}

// PutMany implements blockstore.Blockstore.
func (s placeholderStore) PutMany(ctx context.Context, all []block.Block) error {
	if err := refusePlaceholders(all...); err != nil {
		return err
	}
	return s.Blockstore.PutMany(ctx, all)
}

// refusePlaceholders stops a block service, which stores and announces a block that it has found
// only at its second look.
func refusePlaceholders(all ...block.Block) error {
	for _, b := range all {
		if _, is := b.(placeholder); is {
			return fmt.Errorf("block %s has arrived while it was looked up; try again", b.Cid())
		}
	}
	return nil
}
