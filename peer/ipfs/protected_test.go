package ipfs

import (
	"context"
	"testing"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// A full store cannot keep a block that it has only cached. A walk must read such a block all the
// same, or nothing would ever be freed.
func TestFullStoreWalksCachedBlocks(t *testing.T) {
	node := newNode(t)
	k, pins := newKeeper(t, node)
	files := makeTree(t, "files")
	if err := node.DAG.AddMany(blocks.ForVisitor(t.Context()), files.nodes()); err != nil {
		t.Fatal(err)
	}
	if err := node.Blockstore.Put(t.Context(), block.NewBlock(make([]byte, 1<<20))); err != nil {
		t.Fatal(err)
	}
	pins.ProtectAlso(func(ctx context.Context, keep func(cid.Cid) error) error {
		return EachStored(ctx, pins.local, []cid.Cid{files.root.Cid()}, keep)
	})
	k.Limit(blocks.Limits{Max: 1 << 19})

	if err := k.markNeeded(t.Context()); err != nil {
		t.Errorf("the keeper's walk: %v", err)
	}
	_, pinner := pins.Marking(node.Blockstore)
	for s := range pinner.DirectKeys(t.Context(), false) {
		if s.Err != nil {
			t.Errorf("the walk of a collection: %v", s.Err)
		}
	}
}

// Kubo stores the root of its files as a cached block. A store that fills up would drop it, and
// then count it as missing.
func TestKeeperKeepsKubosRootFromTheStart(t *testing.T) {
	k, _ := newKeeper(t, newNode(t))
	before := k.store.Stats().Kept
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := k.Serve(ended, Upkeep{}); err != nil || k.store.Stats().Kept <= before {
		t.Errorf("%d bytes are kept, and %d before: %v", k.store.Stats().Kept, before, err)
	}
}
