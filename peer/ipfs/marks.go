package ipfs

import (
	"hash/maphash"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// markedBlocks is the set of blocks that a walk has met, whatever their codec. It takes one bit for
// a block of its snapshot.
type markedBlocks struct {
	snapshot *packs.IndexSnapshot
	bits     []uint64  // by the numbers of the snapshot
	others   *blockSet // the blocks that are not in the snapshot
}

func newMarkedBlocks(snapshot *packs.IndexSnapshot) *markedBlocks {
	return &markedBlocks{snapshot, make([]uint64, snapshot.Len()/64+1), newBlockSet()}
}

// add adds a block, and reports whether it is known to have no links as dag-pb.
func (b *markedBlocks) add(hash multihash.Multihash) (leaf bool) {
	n, leaf := b.snapshot.Find(hash)
	if n < 0 {
		b.others.add(hash)
	} else {
		b.bits[n/64] |= 1 << (n % 64)
	}
	return leaf
}

func (b *markedBlocks) has(hash multihash.Multihash) bool {
	if n, _ := b.snapshot.Find(hash); n >= 0 {
		return b.bits[n/64]&(1<<(n%64)) != 0
	}
	return b.others.has(hash)
}

// blockSet is a set of blocks, whatever their codec. It may have most blocks of the store, so each
// takes about twelve bytes and no pointer, whereas a cid.Set takes about a hundred.
// The set very rarely contains a block that was not added. The next set has another seed, and does
// not.
//
// It is a hash table with open addressing. Its parts grow one by one, so that it is never copied as
// a whole.
type blockSet struct {
	seed  maphash.Seed
	parts [256]blockSetShard
}

type blockSetShard struct {
	slots []uint64 // digests; 0 is a free slot
	used  int
}

func newBlockSet() *blockSet { return &blockSet{seed: maphash.MakeSeed()} }

// locate returns the digest of a block, and the part for it.
func (s *blockSet) locate(hash multihash.Multihash) (uint64, *blockSetShard) {
	digest := max(1, maphash.Bytes(s.seed, hash))
	return digest, &s.parts[digest>>56]
}

func (s *blockSet) add(hash multihash.Multihash) {
	digest, part := s.locate(hash)
	if 5*(part.used+1) > 4*len(part.slots) {
		part.grow()
	}
	if slot := part.slotOf(digest); *slot == 0 {
		*slot = digest
		part.used++
	}
}

func (s *blockSet) has(hash multihash.Multihash) bool {
	digest, part := s.locate(hash)
	return part.used > 0 && *part.slotOf(digest) == digest
}

// slotOf returns the slot that has a digest, or the free one where it belongs.
func (s *blockSetShard) slotOf(digest uint64) *uint64 {
	i := int(uint32(digest) % uint32(len(s.slots)))
	for s.slots[i] != digest && s.slots[i] != 0 {
		i = (i + 1) % len(s.slots)
	}
	return &s.slots[i]
}

// grow adds half as many slots.
func (s *blockSetShard) grow() {
	old := s.slots
	s.slots = make([]uint64, max(4, len(old)*3/2))
	for _, digest := range old {
		if digest != 0 {
			*s.slotOf(digest) = digest
		}
	}
}
