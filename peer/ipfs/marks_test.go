package ipfs

import (
	"encoding/binary"
	"testing"

	"github.com/multiformats/go-multihash"
)

// numbered returns a hash whose digest is a number, so that it is far from random.
func numbered(n int) multihash.Multihash {
	hash := append([]byte{multihash.SHA2_256, 32}, make([]byte, 24)...)
	return binary.BigEndian.AppendUint64(hash, uint64(n))
}

func TestMarksAreExactAndCompact(t *testing.T) {
	const n = 50_000
	needed := newBlockSet()
	for i := range 2 * n {
		needed.add(numbered(i / 2 * 2))
	}
	for i := range n {
		if !needed.has(numbered(2*i)) || needed.has(numbered(2*i+1)) {
			t.Fatalf("the mark of block %d or %d is wrong", 2*i, 2*i+1)
		}
	}
	slots := 0
	for _, part := range needed.parts {
		slots += len(part.slots)
	}
	if slots > 2*n {
		t.Errorf("a mark takes %d bytes", 8*slots/n)
	}
	first, _ := needed.locate(numbered(0))
	if next, _ := newBlockSet().locate(numbered(0)); next == first {
		t.Error("the next collection would repeat a false mark")
	}
}
