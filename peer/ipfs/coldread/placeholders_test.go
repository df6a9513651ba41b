package coldread

import (
	"errors"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

func TestAPlaceholderHasTheSizeOfItsLeaf(t *testing.T) {
	for _, length := range []int{1, 127, 128, 1<<14 - 1, 1 << 14, 256 << 10, 1 << 21} {
		data := make([]byte, length)
		for _, leaf := range []ipld.Node{merkledag.NodeWithData(data), merkledag.NewRawNode(data)} {
			c, size := leaf.Cid(), len(leaf.RawData())
			below := &allCold{size: size, failure: errors.New("the block was read")}
			store := New(below, nil).Placeholders(below)
			b, err := store.Get(t.Context(), c)
			testkit.Must(t, err)
			decode := merkledag.DecodeProtobufBlock
			if c.Type() == cid.Raw {
				decode = merkledag.DecodeRawBlock
			}
			node, err := decode(b)
			testkit.Must(t, err)
			if node.Cid() != c || len(node.RawData()) != size || len(node.Links()) > 0 {
				t.Errorf("%s of %d bytes: got %s of %d", c, size, node.Cid(), len(node.RawData()))
			}
			if store.Put(t.Context(), b) == nil ||
				store.PutMany(t.Context(), []block.Block{leaf, b}) == nil || below.puts > 0 {
				t.Errorf("%s: the placeholder was stored", c)
			}
		}
	}
}

func TestOnlyConfirmedLeavesHavePlaceholders(t *testing.T) {
	hash := numbered(0).Hash()
	for name, row := range map[string]struct {
		codec uint64
		below allCold
	}{
		"missing":      {cid.Raw, allCold{size: 9, gone: true, failure: ipld.ErrNotFound{}}},
		"in an outage": {cid.Raw, allCold{size: 9, gone: true, failure: packs.ErrCannotRead}},
		"other codec":  {cid.DagCBOR, allCold{size: 9, failure: packs.ErrCannotRead}},
		"odd size":     {cid.DagProtobuf, allCold{size: 130, failure: packs.ErrCannotRead}},
	} {
		store := New(&row.below, nil).Placeholders(&row.below)
		_, err := store.Get(t.Context(), cid.NewCidV1(row.codec, hash))
		if !errors.Is(err, row.below.failure) {
			t.Errorf("%s: got %v, want %v", name, err, row.below.failure)
		}
	}
}
