package ipfs

import (
	"hash/maphash"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// reached is the set of blocks that a walk has met, whatever their codec. It takes one bit for a
// block of its census.
type reached struct {
	census *packs.Census
	bits   []uint64 // by the numbers of the census
	others *marks   // the blocks that the census lacks
}

func newReached(census *packs.Census) *reached {
	return &reached{census, make([]uint64, census.Len()/64+1), newMarks()}
}

// add adds a block, and reports whether it is known to have no links as dag-pb.
func (r *reached) add(hash multihash.Multihash) (leaf bool) {
	n, leaf := r.census.Find(hash)
	if n < 0 {
		r.others.add(hash)
	} else {
		r.bits[n/64] |= 1 << (n % 64)
	}
	return leaf
}

func (r *reached) has(hash multihash.Multihash) bool {
	if n, _ := r.census.Find(hash); n >= 0 {
		return r.bits[n/64]&(1<<(n%64)) != 0
	}
	return r.others.has(hash)
}

// marks is a set of blocks, whatever their codec. It may have most blocks of the store, so each
// takes about twelve bytes and no pointer, whereas a cid.Set takes about a hundred.
// The set very rarely contains a block that was not added. The next set has another seed, and does
// not.
//
// It is a hash table with open addressing. Its parts grow one by one, so that it is never copied as
// a whole.
type marks struct {
	seed  maphash.Seed
	parts [256]markPart
}

type markPart struct {
	slots []uint64 // digests; 0 is a free slot
	used  int
}

func newMarks() *marks { return &marks{seed: maphash.MakeSeed()} }

// locate returns the digest of a block, and the part for it.
func (m *marks) locate(hash multihash.Multihash) (uint64, *markPart) {
	digest := max(1, maphash.Bytes(m.seed, hash))
	return digest, &m.parts[digest>>56]
}

func (m *marks) add(hash multihash.Multihash) {
	digest, part := m.locate(hash)
	if 5*(part.used+1) > 4*len(part.slots) {
		part.grow()
	}
	if slot := part.slotOf(digest); *slot == 0 {
		*slot = digest
		part.used++
	}
}

func (m *marks) has(hash multihash.Multihash) bool {
	digest, part := m.locate(hash)
	return part.used > 0 && *part.slotOf(digest) == digest
}

// slotOf returns the slot that has a digest, or the free one where it belongs.
func (p *markPart) slotOf(digest uint64) *uint64 {
	i := int(uint32(digest) % uint32(len(p.slots)))
	for p.slots[i] != digest && p.slots[i] != 0 {
		i = (i + 1) % len(p.slots)
	}
	return &p.slots[i]
}

// grow adds half as many slots.
func (p *markPart) grow() {
	old := p.slots
	p.slots = make([]uint64, max(4, len(old)*3/2))
	for _, digest := range old {
		if digest != 0 {
			*p.slotOf(digest) = digest
		}
	}
}
