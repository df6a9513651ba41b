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
	k, pins := newMaintainer(t, node)
	files := makeTree(t, "files")
	if err := node.DAG.AddMany(blocks.CacheOnly(t.Context()), files.nodes()); err != nil {
		t.Fatal(err)
	}
	if err := node.Blockstore.Put(t.Context(), block.NewBlock(make([]byte, 1<<20))); err != nil {
		t.Fatal(err)
	}
	pins.ProtectAlso(func(_ context.Context, keep func(cid.Cid, Extent) error) error {
		return keep(files.root.Cid(), WholeTree)
	})
	k.Limit(blocks.Limits{Max: 1 << 19})

	if _, err := k.findLost(t.Context()); err != nil {
		t.Errorf("the search for lost blocks: %v", err)
	}
	collect(t, k)
	k.Limit(blocks.Limits{})
	expect(t, node, files, true, "cached")
}

// Kubo stores the root of its files as a cached block. A store that fills up would drop it, and
// then count it as missing.
func TestMaintainerKeepsKubosRootFromTheStart(t *testing.T) {
	k, _ := newMaintainer(t, newNode(t))
	before := k.store.Stats().Kept
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := k.Serve(ended, MaintenanceHooks{}); err != nil || k.store.Stats().Kept <= before {
		t.Errorf("%d bytes are kept, and %d before: %v", k.store.Stats().Kept, before, err)
	}
}
