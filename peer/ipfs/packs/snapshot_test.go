package packs

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/pbscan"
)

// Every stored block has its own number, and no other block has one.
func TestIndexSnapshot(t *testing.T) {
	for name, hashOf := range map[string]func(i int, data []byte) (multihash.Multihash, error){
		"SHA2-256": func(_ int, data []byte) (multihash.Multihash, error) {
			return multihash.Sum(data, multihash.SHA2_256, -1)
		},
		"hashes that begin alike": func(i int, _ []byte) (multihash.Multihash, error) {
			return multihash.Encode(fmt.Appendf(nil, "%032d", i), multihash.SHA2_256)
		},
		"short hashes": func(i int, _ []byte) (multihash.Multihash, error) {
			return multihash.Encode(fmt.Append(nil, i), multihash.SHA2_256)
		},
	} {
		for _, stored := range []int{0, 1, snapshotGroup, snapshotGroup + 1, 10 * snapshotGroup} {
			t.Run(fmt.Sprint(name, ", ", stored), func(t *testing.T) {
				var here, absent []Block
				for i := range 2*stored + 1 {
					data := fmt.Append(nil, "no dag-pb ", i)
					if i%3 == 0 {
						data = merkledag.NodeWithData(data).RawData()
					}
					hash, err := hashOf(i, data)
					if err != nil {
						t.Fatal(err)
					}
					b := Block{Hash: hash, Codec: cid.DagProtobuf, Data: data}
					if i%2 == 1 {
						here = append(here, b)
					} else {
						absent = append(absent, b)
					}
				}
				checkSnapshot(t, here, absent)
			})
		}
	}
}

func checkSnapshot(t *testing.T, here, absent []Block) {
	s := openStore(t, t.TempDir())
	put(t, s, Kept, here...)
	c, err := s.SnapshotIndex(t.Context())
	if err != nil || c.Len() != len(here) {
		t.Fatalf("the snapshot has %d of %d blocks: %v", c.Len(), len(here), err)
	}
	var numbers []int
	for _, b := range here {
		n, leaf := c.Find(b.Hash)
		if n < 0 || n >= c.Len() || slices.Contains(numbers, n) || leaf != pbscan.IsLeaf(b.Data) {
			t.Errorf("%q has the number %d, leaf %t", b.Data, n, leaf)
		}
		numbers = append(numbers, n)
	}
	put(t, s, Kept, absent...)
	for _, b := range absent {
		if n, leaf := c.Find(b.Hash); n != -1 || leaf {
			t.Errorf("%q came later, and has the number %d, leaf %t", b.Data, n, leaf)
		}
	}
}
