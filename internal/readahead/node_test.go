package readahead

import (
	"slices"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	cbor "github.com/ipfs/go-ipld-cbor"
	prime "github.com/ipld/go-ipld-prime"
	"github.com/ipld/go-ipld-prime/codec/dagcbor"
	"github.com/ipld/go-ipld-prime/traversal"

	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/providertest"
)

// No scope fails on any block, and valid dag-cbor has the same links as in the decoder.
func FuzzLinks(f *testing.F) {
	content, leaf := providertest.NewContent(f), merkledag.NewRawNode(nil).Cid()
	embedded, err := cbor.DumpObject(leaf)
	testkit.Must(f, err)
	object, err := cbor.DumpObject(map[string]any{"a": leaf, "b": []any{1.5, -70000, embedded, leaf}})
	testkit.Must(f, err)
	for _, seed := range [][]byte{object, object[:20], content.File(3).RawData(),
		content.Sharded(30).RawData()} {
		fuzztest.Add(f, seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, scope := range []Scope{Depth(2), Listing, Entity(1, -2),
			Files(nil, func([]string) bool { return true })} {
			scope.Links(cid.NewCidV0(leaf.Hash()), data)
		}
		got := Scope(All).Links(cid.NewCidV1(cid.DagCBOR, leaf.Hash()), data)
		decoded, err := prime.Decode(data, dagcbor.Decode)
		if err != nil {
			return
		}
		if canonical, _ := prime.Encode(decoded, dagcbor.Encode); !slices.Equal(canonical, data) {
			return
		}
		want, err := traversal.SelectLinks(decoded)
		testkit.Must(t, err)
		if !slices.EqualFunc(got, want,
			func(a Link, b prime.Link) bool { return a.Cid.KeyString() == b.Binary() }) {
			t.Errorf("links %v, want %v", got, want)
		}
	})
}
