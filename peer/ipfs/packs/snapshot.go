package packs

import (
	"context"
	"encoding/binary"
	"hash/maphash"
	"slices"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
)

// IndexSnapshot numbers the blocks that the index had at one instant, and knows the leaves among
// them. A walk over all pins asks it about every block. The index itself would read a page for
// each.
//
// A block takes nine bytes: the snapshot keeps seeded digests of 63 bits instead of multihashes. It
// compares a digest only with those of the neighbours in the index, so it mistakes fewer than one
// block in 10^17 for another, however large the store is.
type IndexSnapshot struct {
	seed maphash.Seed
	// groups has the digests in the order of the index. The lowest bit is set for a leaf.
	groups []*[snapshotGroup]uint64
	starts []uint64 // the sort key of the first block of each group
	length int
}

const snapshotGroup = 32

// SnapshotIndex reads the whole index once.
func (s *Store) SnapshotIndex(ctx context.Context) (c *IndexSnapshot, err error) {
	err = s.read(func(db *database.DB) error {
		c = &IndexSnapshot{seed: maphash.MakeSeed()}
		return eachLocation(db, func(hash multihash.Multihash, at location) error {
			c.add(hash, at.leaf)
			return ctx.Err()
		})
	})
	return c, err
}

func (s *IndexSnapshot) add(hash multihash.Multihash, leaf bool) {
	if s.length%snapshotGroup == 0 {
		s.groups = append(s.groups, new([snapshotGroup]uint64))
		s.starts = append(s.starts, sortKey(hash))
	}
	digest := s.digest(hash)
	if leaf {
		digest |= 1
	}
	s.groups[s.length/snapshotGroup][s.length%snapshotGroup] = digest
	s.length++
}

// digest is even, and never 0 like the unused end of the last group.
func (s *IndexSnapshot) digest(hash multihash.Multihash) uint64 {
	return max(2, maphash.Bytes(s.seed, hash)&^1)
}

// sortKey returns the first bytes of a hash, as a number that ascends with the index.
func sortKey(hash multihash.Multihash) uint64 {
	var first [8]byte
	copy(first[:], hash)
	return binary.BigEndian.Uint64(first[:])
}

// Len returns the number of blocks. They are numbered from 0.
func (s *IndexSnapshot) Len() int { return s.length }

// Find returns the number of a block, or -1 if the index did not have it. leaf is true if the block
// is known to have no links as dag-pb. The zero IndexSnapshot has no blocks.
func (s *IndexSnapshot) Find(hash multihash.Multihash) (number int, leaf bool) {
	key := sortKey(hash)
	next, _ := slices.BinarySearch(s.starts, key)
	for g := max(0, next-1); g < len(s.groups) && s.starts[g] <= key; g++ {
		wanted := s.digest(hash)
		for i, digest := range s.groups[g] {
			if digest&^1 == wanted {
				return g*snapshotGroup + i, digest&1 != 0
			}
		}
	}
	return -1, false
}
