package coldread

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// placeholder has the CID and the size of a leaf, and decodes without links. Its bytes are wrong.
type placeholder struct{ block.Block }

// newPlaceholder returns nil if the codec of c has no placeholder of this size.
func newPlaceholder(c cid.Cid, size int) block.Block {
	// Not zeros, which a file may have after a power cut, and AsPlaceholder would then accept.
	data := bytes.Repeat([]byte{'?'}, size)
	if c.Type() != cid.Raw && (c.Type() != cid.DagProtobuf || !frameAsData(data)) {
		return nil
	}
	b, err := block.NewBlockWithCid(data, c)
	if err != nil {
		return nil
	}
	return placeholder{b}
}

// frameAsData overwrites the beginning of node, so that it is dag-pb with only the field Data.
func frameAsData(node []byte) (ok bool) {
	const dataField = 0x0a
	for headerSize := 2; headerSize <= min(len(node), 1+binary.MaxVarintLen32); headerSize++ {
		header := binary.AppendUvarint([]byte{dataField}, uint64(len(node)-headerSize))
		if len(header) == headerSize {
			copy(node, header)
			return true
		}
	}
	return false
}

// AsPlaceholder returns the placeholder that another member has sent as data, or nil if data is
// something else.
func AsPlaceholder(c cid.Cid, data []byte) block.Block {
	if b := newPlaceholder(c, len(data)); b != nil && bytes.Equal(b.RawData(), data) {
		return b
	}
	return nil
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
	if s.reads.IsColdLeaf(c) {
		if size, err := s.reads.index.Stored(c.Hash()); err == nil {
			if b := newPlaceholder(c, size); b != nil {
				return b, nil
			}
		}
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
