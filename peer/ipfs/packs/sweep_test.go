package packs

import (
	"bytes"
	"errors"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/pbscan"
	"github.com/underlay/underlay/test/fuzztest"
)

// before selects all blocks that were last needed before a generation.
func before(generation uint32) Garbage {
	return Garbage{Before: generation, Spared: func(multihash.Multihash) bool { return false }}
}

// A sweep removes no blocks that are spared, or were needed since its generation began, even after
// it has listed them. Reads as Cached do not count.
func TestSweepSparesWhatIsNeeded(t *testing.T) {
	for name, sweep := range map[string]func(*Store, Garbage) error{
		"sweep": func(s *Store, g Garbage) error { return s.Sweep(t.Context(), g, nil) },
		"free": func(s *Store, g Garbage) error {
			freed, err := s.Free(t.Context(), g, 1<<40)
			if freed < 100_000 {
				t.Errorf("%d bytes are free", freed)
			}
			return err
		},
	} {
		s := openStore(t, t.TempDir())
		all := blocks(t, 1, 100_000, 100, 2000, 50, 60, 100_000, 100, 10)
		put(t, s, Kept, all...)
		generation, err := s.NextGeneration()
		_, errRead := s.Get(Kept, all[0].Hash)
		_, errSize := s.Size(Kept, all[2].Hash)
		_, errVisit := s.Get(Cached, all[5].Hash)
		asked := map[string]int{"sweep": 1, "free": 2}[name] // Free measures first
		g := Garbage{Before: generation, Spared: func(hash multihash.Multihash) bool {
			if bytes.Equal(hash, all[4].Hash) {
				if asked--; asked == 0 {
					put(t, s, Kept, all[4])
				}
			}
			return bytes.Equal(hash, all[3].Hash)
		}}
		if err := errors.Join(err, errRead, errSize, errVisit, s.Put(Kept, all[1]),
			sweep(s, g)); err != nil {
			t.Fatal(err)
		}
		want(t, s, all[:5], 5, name)
		want(t, s, all[5:], 0, name)
	}
}

// Bytes count as a leaf only if the real decoder finds no links in them.
func FuzzIsLeaf(f *testing.F) {
	leaf := merkledag.NodeWithData(make([]byte, 300))
	folder := merkledag.NodeWithData([]byte{8, 1})
	if err := folder.AddNodeLink("leaf", leaf); err != nil {
		f.Fatal(err)
	}
	links := folder.RawData()[:len(folder.RawData())-4]
	dataFirst := append([]byte{10, 2, 8, 1}, links...) // decoders accept this order too
	for _, seed := range [][]byte{nil, {10}, {10, 0}, leaf.RawData(), folder.RawData(), dataFirst} {
		fuzztest.Add(f, seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		node, err := merkledag.DecodeProtobuf(data)
		leaf := err == nil && len(node.Links()) == 0
		if pbscan.IsLeaf(data) && !leaf {
			t.Errorf("%x counts as a leaf: %v", data, err)
		}
		if leaf && !pbscan.IsLeaf(merkledag.NodeWithData(node.Data()).RawData()) {
			t.Errorf("a leaf with the data %x does not count as one", node.Data())
		}
	})
}
