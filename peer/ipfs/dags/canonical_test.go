package dags

import (
	"math"
	"slices"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/fuzztest"
)

// The short way accepts nothing that boxo refuses, finds the same links in the same order, and
// serves whatever boxo writes.
func FuzzCanonicalLinks(f *testing.F) {
	leaf, folder := merkledag.NodeWithData([]byte{8, 2}), merkledag.NodeWithData([]byte{8, 1})
	err := folder.SetLinks([]*ipld.Link{{Name: "b", Cid: leaf.Cid(), Size: math.MaxInt64},
		{Cid: numbered(1)}, {Name: "a", Cid: numbered(2), Size: 300}})
	if err != nil {
		f.Fatal(err)
	}
	whole := folder.RawData()
	links, data := whole[:len(whole)-4], whole[len(whole)-4:]
	for _, seed := range [][]byte{nil, leaf.RawData(), whole, links, whole[:20],
		slices.Concat(data, links), slices.Concat(links, whole), slices.Concat(whole, links)} {
		fuzztest.Add(f, seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		got, ok := canonicalLinks(data)
		node, err := merkledag.DecodeProtobuf(data)
		if ok && (err != nil || !slices.Equal(got, Links(node))) {
			t.Fatalf("%x has the links %v; boxo: %v, %v", data, got, node, err)
		}
		if err != nil || node.Data() == nil {
			return
		}
		if written, err := node.EncodeProtobuf(true); err == nil {
			if _, ok := canonicalLinks(written); !ok {
				t.Errorf("%x does not count as canonical", written)
			}
		}
	})
}
