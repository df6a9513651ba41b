package packs

import (
	"errors"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/pbscan"
)

// With kubo's default CIDs, a leaf and a folder have the same codec. The index therefore remembers
// which blocks have no links as dag-pb, so that a walk need not read them. A wrong entry would lose
// the blocks below it. So it comes from the stored bytes alone, and never from the codec under
// which they were put: one hash may be a raw block in one pin and a folder in another.

// IsLeaf reports whether c is of dag-pb, and its block is known to have no links.
func (s *Store) IsLeaf(c cid.Cid) bool {
	if c.Type() != cid.DagProtobuf {
		return false
	}
	at, err := s.find(c.Hash())
	return err == nil && at.leaf
}

// NoteLeaf records that a block has no links as dag-pb, if data shows that and is its stored copy.
// Only entries that an earlier release, a crash or a rebuild has left need it.
func (s *Store) NoteLeaf(hash multihash.Multihash, data []byte) error {
	if !pbscan.IsLeaf(data) {
		return nil
	}
	return s.flagLeaf(hash, checksum(data), len(data))
}

// flagLeaf flags a block as a leaf, if its stored copy has the given checksum and length.
func (s *Store) flagLeaf(hash multihash.Multihash, sum uint32, length int) error {
	return s.edit(func(b batch) error {
		at, err := lookUp(b.db, hash)
		if errors.Is(err, ErrNotFound) {
			return nil
		}
		if err != nil || at.leaf || at.sum != sum || int(at.length) != length {
			return err
		}
		at.leaf = true
		return b.Set(blockKey(hash), at.encode(), nil)
	})
}
