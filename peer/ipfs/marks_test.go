package ipfs

import (
	"encoding/binary"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// numbered returns a CID whose digest is a number, so that it is far from random.
func numbered(codec uint64, n int) cid.Cid {
	hash := append([]byte{multihash.SHA2_256, 32}, make([]byte, 24)...)
	return cid.NewCidV1(codec, binary.BigEndian.AppendUint64(hash, uint64(n)))
}

func (s *digestSet[D]) bytes() (n int) {
	var d D
	for _, part := range s.parts {
		n += len(part.slots) * len(d)
	}
	return n
}

func TestMarksAreExactAndCompact(t *testing.T) {
	const n = 50_000
	needed := newMarks()
	var seen visits
	for i := range n {
		needed.add(numbered(cid.DagProtobuf, 2*i).Hash())
		if !seen.visit(numbered(cid.DagProtobuf, i)) {
			t.Fatalf("block %d counts as visited", i)
		}
	}
	for i := range n {
		if !needed.has(numbered(cid.Raw, 2*i).Hash()) || needed.has(numbered(cid.Raw, 2*i+1).Hash()) {
			t.Fatalf("the mark of block %d or %d is wrong", 2*i, 2*i+1)
		}
		if seen.visit(cid.NewCidV0(numbered(cid.DagProtobuf, i).Hash())) {
			t.Fatalf("block %d is visited again", i)
		}
	}
	if needed.digests.bytes() > 16*n || seen.digests.bytes() > 32*n {
		t.Errorf("a mark takes %d bytes, and a visit %d", needed.digests.bytes()/n,
			seen.digests.bytes()/n)
	}
	if !seen.visit(numbered(cid.DagCBOR, 0)) {
		t.Error("a block is not visited with another codec")
	}
	if c := numbered(cid.Raw, 0).Hash(); needed.digestOf(c) == newMarks().digestOf(c) {
		t.Error("the next collection would repeat a false mark")
	}
	var zero digestSet[[8]byte]
	if zero.has([8]byte{}) || !zero.add([8]byte{}) || !zero.has([8]byte{}) {
		t.Error("the digest of zeros is lost")
	}
}
