package ipfs

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/test/testkit"
)

// updateGarbageNow tidies without the pause between two walks. It reports whether there was a walk.
func updateGarbageNow(t *testing.T, m *packMaintainer, shared bool) (walked bool) {
	t.Helper()
	m.garbage.next = time.Time{}
	testkit.Must(t, m.updateGarbage(t.Context(), MaintenanceHooks{
		DropUnwanted: func(context.Context) error { walked = true; return nil },
		Shared:       func(context.Context) bool { return shared },
	}))
	return walked
}

// large is a size of a released copy that makes a walk due on any disk.
const large = 1 << 50

func TestReleasedCopiesGoUnlessNeeded(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	ctx := t.Context()
	moved, shared := addTree(t, node, "moved"), addTree(t, node, "shared")
	returned, held := addTree(t, node, "returned"), addTree(t, node, "held")
	unrelated := addTree(t, node, "added without a pin")
	top := parentOf(t, "top", moved.root, moved.root, shared.root, makeTree(t, "absent").root)
	testkit.Must(t, node.DAG.Add(ctx, top))
	testkit.Must(t, pins.PinLocally(ctx, pinOf(shared.root, clusterapi.PinModeRecursive)))
	defer pins.Hold(held.root.Cid())()
	for _, root := range []cid.Cid{top.Cid(), returned.root.Cid(), held.root.Cid()} {
		k.Release(root, large)
	}
	testkit.Must(t, pins.PinLocally(ctx, pinOf(returned.root, clusterapi.PinModeRecursive)))
	if got := k.Garbage(); got != 0 || k.UnmeasuredAge() == 0 {
		t.Errorf("before the walk the garbage is %d, unmeasured for %s", got, k.UnmeasuredAge())
	}
	updateGarbageNow(t, k, false)
	expect(t, node, moved, false, "moved")
	expect(t, node, shared, true, "shared")
	expect(t, node, returned, true, "returned")
	expect(t, node, held, true, "held")
	if got := k.Garbage(); got == 0 || got > 1000 {
		t.Errorf("after the walk the garbage is %d, want the size of the unrelated tree", got)
	}
	expect(t, node, unrelated, true, "unrelated")
	if age := k.UnmeasuredAge(); age != 0 {
		t.Errorf("after the walk the garbage is unmeasured for %s", age)
	}
	collect(t, k)
	if got := k.Garbage(); got != 0 {
		t.Errorf("after a collection the garbage is %d", got)
	}
}

// An upload may have found the blocks here, and counts on them.
func TestReleasedCopyOutlivesAnUpload(t *testing.T) {
	node := newNode(t)
	k, _ := newMaintainer(t, node)
	earlier, again := addTree(t, node, "moved"), addTree(t, node, "moved and uploaded")
	k.Release(earlier.root.Cid(), large)
	k.Release(again.root.Cid(), large)
	upload := node.Blockstore.PinLock(t.Context())
	addTree(t, node, "moved and uploaded")
	during := addTree(t, node, "moved during the upload")
	k.Release(during.root.Cid(), large)
	updateGarbageNow(t, k, false)
	expect(t, node, earlier, false, "moved")
	expect(t, node, again, true, "uploaded")
	if since, _ := k.garbage.outdated(0); !since.Before(k.garbage.atLastWalk.at) {
		t.Error("a copy that the upload has protected counts as measured")
	}
	upload.Unlock(t.Context())
	updateGarbageNow(t, k, false)
	expect(t, node, during, false, "later moved")
}

func TestWalksAreRare(t *testing.T) {
	node := newNode(t)
	k, _ := newMaintainer(t, node)
	k.Limit(blocks.Limits{Max: 1 << 20})
	small := addTree(t, node, "small")
	k.Release(small.root.Cid(), 1)
	if updateGarbageNow(t, k, true) {
		t.Error("one small copy causes a walk")
	}
	k.garbage.released[0].at = time.Now().Add(-2 * maxReleasedAge)
	updateGarbageNow(t, k, false)
	expect(t, node, small, false, "small, after an hour")
	for _, b := range rawBlocks(500) {
		testkit.Must(t, node.DAG.Add(t.Context(), b))
	}
	if updateGarbageNow(t, k, false) {
		t.Error("growth causes a walk, although every member holds everything")
	}
	if !updateGarbageNow(t, k, true) || updateGarbageNow(t, k, true) {
		t.Error("growth must cause exactly one walk")
	}
}

// Each change that may falsify the garbage makes it unmeasured, until one walk has run.
func TestChangesAreMeasured(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	ctx := t.Context()
	k.Limit(blocks.Limits{Max: 1 << 20})
	const size = 100 << 10
	file := merkledag.NewRawNode(make([]byte, size))
	first, second := parentOf(t, "first", file), parentOf(t, "second", file)
	updateGarbageNow(t, k, true)
	for _, change := range []struct {
		name    string
		do      func() error
		garbage uint64 // the file, or not
	}{
		{"an add without a pin", func() error {
			return node.DAG.AddMany(ctx, []ipld.Node{file, first, second})
		}, 1},
		{"pins of garbage", func() error {
			return errors.Join(pins.PinLocally(ctx, pinOf(first, clusterapi.PinModeRecursive)),
				pins.PinLocally(ctx, pinOf(second, clusterapi.PinModeRecursive)))
		}, 0},
		{"the release of shared blocks", func() error {
			defer k.Release(first.Cid(), size)
			return pins.Unpin(ctx, first.Cid())
		}, 0},
		{"a release without a size", func() error { k.Release(first.Cid(), 0); return nil }, 0},
		{"an unpin", func() error { return pins.Unpin(ctx, second.Cid()) }, 1},
	} {
		before := k.Garbage()
		testkit.Must(t, change.do())
		if k.UnmeasuredAge() == 0 || k.Garbage() != before {
			t.Errorf("%s: it counts as measured, with %d bytes of garbage", change.name, k.Garbage())
		}
		if !updateGarbageNow(t, k, true) || k.UnmeasuredAge() != 0 || k.Garbage()/size != change.garbage {
			t.Errorf("%s: the walk has found %d bytes of garbage", change.name, k.Garbage())
		}
	}
}

func TestReleasedCopiesAreBounded(t *testing.T) {
	g := garbageTracker{space: large}
	for range maxReleased + 10 {
		g.add(releasedCopy{bytes: 1, generation: 1})
	}
	if _, due := g.outdated(0); len(g.released) != maxReleased || !due {
		t.Errorf("%d copies are noted, want %d and a walk", len(g.released), maxReleased)
	}
	g.endWalk(foundGarbage{bytes: 7, generation: 2})
	if len(g.released) != 0 || g.releasedBytes != 0 || g.found.bytes != 7 {
		t.Errorf("after the walk: %d copies, %d bytes", len(g.released), g.releasedBytes+g.found.bytes)
	}
}

// Removals start a walk only when they add up to a share of the space, or if none is free.
func TestSmallRemovalsStartNoWalk(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	ctx := t.Context()
	bulk, files := merkledag.NewRawNode(make([]byte, 1<<20)), make([]ipld.Node, 20)
	for i := range files {
		files[i] = merkledag.NewRawNode(fmt.Appendf(make([]byte, 1000), "%d", i))
	}
	for _, file := range append(files, bulk) {
		testkit.Must(t, node.DAG.Add(ctx, file))
		testkit.Must(t, pins.PinLocally(ctx, pinOf(file, clusterapi.PinModeRecursive)))
	}
	searches := func() (searched bool) {
		testkit.Must(t, k.makeSpace(ctx, func(context.Context) error { searched = true; return nil }))
		k.emptySearch.at = time.Now().Add(time.Hour) // no pause ends on a slow machine
		return searched
	}
	used := k.store.Stats().Used()
	k.Limit(blocks.Limits{Max: used + used/30})
	for name, walks := range map[string]func() bool{"for space": searches,
		"for the members": func() bool { return updateGarbageNow(t, k, true) }} {
		k.emptySearch = emptySearch{}
		searches()
		for i, want := range []bool{false, false, false, false, true} {
			testkit.Must(t, pins.Unpin(ctx, files[i].Cid()))
			if got := walks(); got != want {
				t.Errorf("%s: after %d removals there is a walk: %t", name, i+1, got)
			}
		}
		files = files[5:]
	}
	k.Limit(blocks.Limits{Max: used / 2})
	searches()
	testkit.Must(t, pins.Unpin(ctx, files[0].Cid()))
	if !searches() {
		t.Error("without free space, a small removal starts no search")
	}
}
