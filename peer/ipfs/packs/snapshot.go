package packs

import (
	"context"
	"encoding/binary"
	"hash/maphash"
	"slices"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
)

// IndexSnapshot numbers the blocks that the index had at one instant, and knows the leaves and the
// kept blocks among them. A walk over all pins asks it about every block. The index itself would
// read a page for each.
//
// A block takes nine bytes: the snapshot keeps seeded digests of 62 bits instead of multihashes. It
// compares a digest only with those of the neighbours in the index, so it mistakes fewer than one
// block in 10^17 for another, however large the store is.
type IndexSnapshot struct {
	seed maphash.Seed
	// groups has the digests in the order of the index. Their two lowest bits are flags.
	groups []*[snapshotGroup]uint64
	starts []uint64 // the sort key of the first block of each group
	length int
}

const snapshotGroup = 32

// The flags of a digest.
const (
	snapshotLeaf = 1 << iota
	snapshotKept
	snapshotFlags = snapshotLeaf | snapshotKept
)

// LookupsPerSnapshot returns the number of lookups that cost about as much as SnapshotIndex.
func (s *Store) LookupsPerSnapshot() int {
	const page = 4096
	x, release, err := s.acquire()
	if err != nil {
		return 1
	}
	defer release()
	return 1 + int(x.db.Metrics().DiskSpaceUsage()/page)
}

// SnapshotIndex reads the whole index once.
func (s *Store) SnapshotIndex(ctx context.Context) (c *IndexSnapshot, err error) {
	err = s.read(func(db *database.DB) error {
		c = &IndexSnapshot{seed: maphash.MakeSeed()}
		return eachLocation(db, func(hash multihash.Multihash, at location) error {
			c.add(hash, at.leaf, at.class == Kept && !s.isLost(at))
			return ctx.Err()
		})
	})
	return c, err
}

func (s *IndexSnapshot) add(hash multihash.Multihash, leaf, kept bool) {
	if s.length%snapshotGroup == 0 {
		s.groups = append(s.groups, new([snapshotGroup]uint64))
		s.starts = append(s.starts, sortKey(hash))
	}
	digest := s.digest(hash)
	if leaf {
		digest |= snapshotLeaf
	}
	if kept {
		digest |= snapshotKept
	}
	s.groups[s.length/snapshotGroup][s.length%snapshotGroup] = digest
	s.length++
}

// digest has no flags, and is never 0 like the unused end of the last group.
func (s *IndexSnapshot) digest(hash multihash.Multihash) uint64 {
	return max(snapshotFlags+1, maphash.Bytes(s.seed, hash)&^snapshotFlags)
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
	number, flags := s.find(hash)
	return number, flags&snapshotLeaf != 0
}

// Kept reports whether a block was kept, and neither damaged nor in an absent pack. Its place may
// have been in doubt. leaf is as in Find.
func (s *IndexSnapshot) Kept(hash multihash.Multihash) (kept, leaf bool) {
	_, flags := s.find(hash)
	return flags&snapshotKept != 0, flags&snapshotLeaf != 0
}

func (s *IndexSnapshot) find(hash multihash.Multihash) (number int, flags uint64) {
	key := sortKey(hash)
	next, _ := slices.BinarySearch(s.starts, key)
	for g := max(0, next-1); g < len(s.groups) && s.starts[g] <= key; g++ {
		wanted := s.digest(hash)
		for i, digest := range s.groups[g] {
			if digest&^snapshotFlags == wanted {
				return g*snapshotGroup + i, digest & snapshotFlags
			}
		}
	}
	return -1, 0
}
