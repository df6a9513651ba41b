package ipfs

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/test/testkit"
)

// Announcements and the checks after a loss read no leaf, and look up few of them.
func TestLongWalksSkipLeaves(t *testing.T) {
	const count = 2000
	dir, disks, ctx := filepath.Join(t.TempDir(), "ipfs"), new(disk.Watch), t.Context()
	node, err := Open(context.Background(), Options{Dir: dir, BuildConfig: buildConfig(),
		CloseTimeout: 10 * time.Second, Disks: disks})
	testkit.Must(t, err)
	t.Cleanup(func() { closeNode(t, node) })
	k, pins := newMaintainer(t, node)
	var leaves []ipld.Node
	for i := range count {
		leaves = append(leaves, merkledag.NodeWithData(fmt.Append(nil, "leaf ", i)))
	}
	root := parentOf(t, "root", leaves...)
	testkit.Must(t, node.DAG.AddMany(ctx, append(leaves, root)))
	testkit.Must(t, pins.PinLocally(ctx, pinOf(root, -1)))
	path := filepath.Join(dir, blocks.Dir, "kept-00000002.car")
	data, err := os.ReadFile(path)
	testkit.Must(t, err)
	data = bytes.ReplaceAll(data, []byte("leaf "), []byte("LEAF ")) // each read finds damage
	testkit.Must(t, os.WriteFile(path, data, 0o600))
	listed := func(list func(func(cid.Cid) error) error) {
		seen := cid.NewSet()
		testkit.Must(t, list(func(c cid.Cid) error { seen.Add(c); return nil }))
		if seen.Len() != count+1 {
			t.Errorf("%d of %d blocks are listed", seen.Len(), count+1)
		}
	}
	for name, walk := range map[string]func(){
		"announcement of the pins": func() {
			listed(func(f func(cid.Cid) error) error { return eachPinned(ctx, node, false, f) })
		},
		"announcement of the files": func() {
			listed(func(f func(cid.Cid) error) error {
				return EachStored(ctx, node.Blockstore, []cid.Cid{root.Cid()}, f)
			})
		},
		"check of the pins":       func() { k.store.NoteLoss(); checkCopies(t, k) },
		"check of the files":      func() { _, _ = pins.HasTree(ctx, root.Cid()) },
		"check after a new index": func() { _, err := k.findLost(ctx); testkit.Must(t, err) },
	} {
		before, damaged := disks.Counts().Reads, k.store.Stats().Damaged
		walk()
		lookups, read := disks.Counts().Reads-before, k.store.Stats().Damaged-damaged
		if lookups == 0 || lookups > count/4 || read > 0 {
			t.Errorf("the %s has made %d lookups, and read %d of %d leaves", name, lookups, read, count)
		}
	}
}

// The snapshot of a check has damaged and cached blocks too. It must not take them for kept ones.
func TestLongCheckFindsDamagedAndCachedBlocks(t *testing.T) {
	node, ctx := newNode(t), t.Context()
	k, pins := newMaintainer(t, node)
	var leaves []ipld.Node
	for _, leaf := range rawBlocks(1000) {
		leaves = append(leaves, leaf)
	}
	testkit.Must(t, node.DAG.AddMany(ctx, leaves))
	cached, lost := merkledag.NewRawNode([]byte("cached")), merkledag.NewRawNode([]byte("lost"))
	root := merkledag.NodeWithData(nil)
	for _, leaf := range append(leaves, cached, lost) {
		testkit.Must(t, root.AddNodeLink("", leaf))
	}
	testkit.Must(t, node.DAG.Add(ctx, root))
	testkit.Must(t, node.DAG.Add(blocks.CacheOnly(ctx), cached))
	testkit.Must(t, pins.PinLocally(ctx, pinOf(root, -1)))
	testkit.Must(t, k.store.MarkMissing(cid.Raw, lost.Cid().Hash()))
	k.store.NoteLoss()
	checkCopies(t, k)
	expectState(t, pins, tree{root: root}, PartialCopy)
	if stillCached, err := k.store.UnusedSince(cached.Cid().Hash(), 0); stillCached || err != nil {
		t.Errorf("a pinned block is still in the cache: %v", err)
	}
}
