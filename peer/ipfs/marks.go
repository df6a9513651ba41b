package ipfs

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/maphash"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// A walk over all pins meets every block of the store. These sets remember a block in a few bytes
// and without a pointer, whereas a cid.Set takes about a hundred.

// visits is the set of blocks whose links a walk has followed. A wrong member would hide the blocks
// below it, so each has 128 bits of a cryptographic hash. The zero value is empty.
type visits struct{ digests digestSet[[16]byte] }

// visit adds a block, and reports whether it is new. The codec counts, because it decides the
// links.
func (v *visits) visit(c cid.Cid) bool {
	var buffer [64]byte
	sum := sha256.Sum256(append(binary.AppendUvarint(buffer[:0], c.Type()), c.Hash()...))
	return v.digests.add([16]byte(sum[:16]))
}

// marks is a set of blocks, whatever their codec. Each has 64 bits, so it very rarely contains a
// block that was not added. The next set has another seed, and does not.
type marks struct {
	seed    maphash.Seed
	digests digestSet[[8]byte]
}

func newMarks() *marks { return &marks{seed: maphash.MakeSeed()} }

func (m *marks) add(hash multihash.Multihash) { m.digests.add(m.digestOf(hash)) }

func (m *marks) has(hash multihash.Multihash) bool { return m.digests.has(m.digestOf(hash)) }

func (m *marks) digestOf(hash multihash.Multihash) (d [8]byte) {
	binary.LittleEndian.PutUint64(d[:], maphash.Bytes(m.seed, hash))
	return d
}

// digest is the beginning of a hash.
type digest interface{ [8]byte | [16]byte }

// digestSet is a hash table with open addressing. The first byte of a digest selects a part. The
// parts grow one by one, so that the set is never copied as a whole.
type digestSet[D digest] struct {
	parts   [256]digestPart[D]
	hasZero bool // the digest that marks a free slot
}

type digestPart[D digest] struct {
	slots []D
	used  int
}

// add reports whether d is new.
func (s *digestSet[D]) add(d D) bool {
	if s.has(d) {
		return false
	}
	var free D
	if d == free {
		s.hasZero = true
		return true
	}
	part := &s.parts[d[0]]
	if 5*(part.used+1) > 4*len(part.slots) {
		part.grow()
	}
	*part.slotOf(d) = d
	part.used++
	return true
}

func (s *digestSet[D]) has(d D) bool {
	var free D
	if d == free {
		return s.hasZero
	}
	part := &s.parts[d[0]]
	return part.used > 0 && *part.slotOf(d) == d
}

// slotOf returns the slot that has d, or the free one where it belongs.
func (p *digestPart[D]) slotOf(d D) *D {
	var free D
	start := binary.BigEndian.Uint32([]byte{d[1], d[2], d[3], d[4]})
	i := int(start % uint32(len(p.slots)))
	for p.slots[i] != d && p.slots[i] != free {
		i = (i + 1) % len(p.slots)
	}
	return &p.slots[i]
}

// grow adds half as many slots.
func (p *digestPart[D]) grow() {
	var free D
	old := p.slots
	p.slots = make([]D, max(4, len(old)*3/2))
	for _, d := range old {
		if d != free {
			*p.slotOf(d) = d
		}
	}
}
