package ipfs

import (
	"context"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// tidyNow tidies without the pause between two walks. It reports whether there was a walk.
func tidyNow(t *testing.T, k *Keeper, shared bool) (walked bool) {
	t.Helper()
	k.garbage.next = time.Time{}
	must(t, k.tidy(t.Context(), Upkeep{
		DropUnwanted: func(context.Context) error { walked = true; return nil },
		Shared:       func(context.Context) bool { return shared },
	}))
	return walked
}

// large is a size of a released copy that makes a walk due on any disk.
const large = 1 << 50

func TestReleasedCopiesGoUnlessNeeded(t *testing.T) {
	node := newNode(t)
	k, pins := newKeeper(t, node)
	ctx := t.Context()
	moved, shared := addTree(t, node, "moved"), addTree(t, node, "shared")
	returned, held := addTree(t, node, "returned"), addTree(t, node, "held")
	unrelated := addTree(t, node, "added without a pin")
	top := parentOf(t, "top", moved.root, moved.root, shared.root, makeTree(t, "absent").root)
	must(t, node.DAG.Add(ctx, top))
	must(t, pins.PinLocally(ctx, pinOf(shared.root, api.PinModeRecursive)))
	defer pins.Hold(held.root.Cid())()
	for _, root := range []cid.Cid{top.Cid(), returned.root.Cid(), held.root.Cid()} {
		k.Release(root, large)
	}
	must(t, pins.PinLocally(ctx, pinOf(returned.root, api.PinModeRecursive)))
	if got := k.Garbage(); got != 3*large {
		t.Errorf("before the walk the garbage is %d, want the released bytes", got)
	}
	tidyNow(t, k, false)
	expect(t, node, moved, false, "moved")
	expect(t, node, shared, true, "shared")
	expect(t, node, returned, true, "returned")
	expect(t, node, held, true, "held")
	if got := k.Garbage(); got == 0 || got > 1000 {
		t.Errorf("after the walk the garbage is %d, want the size of the unrelated tree", got)
	}
	expect(t, node, unrelated, true, "unrelated")
	collect(t, k)
	if got := k.Garbage(); got != 0 {
		t.Errorf("after a collection the garbage is %d", got)
	}
}

// An upload may have found the blocks here, and counts on them.
func TestReleasedCopyOutlivesAnUpload(t *testing.T) {
	node := newNode(t)
	k, _ := newKeeper(t, node)
	earlier, again := addTree(t, node, "moved"), addTree(t, node, "moved and uploaded")
	k.Release(earlier.root.Cid(), large)
	k.Release(again.root.Cid(), large)
	upload := node.Blockstore.PinLock(t.Context())
	addTree(t, node, "moved and uploaded")
	during := addTree(t, node, "moved during the upload")
	k.Release(during.root.Cid(), large)
	tidyNow(t, k, false)
	expect(t, node, earlier, false, "moved")
	expect(t, node, again, true, "uploaded")
	upload.Unlock(t.Context())
	tidyNow(t, k, false)
	expect(t, node, during, false, "later moved")
}

func TestWalksAreRare(t *testing.T) {
	node := newNode(t)
	k, _ := newKeeper(t, node)
	k.Limit(blocks.Limits{Max: 1 << 20})
	small := addTree(t, node, "small")
	k.Release(small.root.Cid(), 1)
	if tidyNow(t, k, true) {
		t.Error("one small copy causes a walk")
	}
	k.garbage.since = time.Now().Add(-2 * releasedFor)
	tidyNow(t, k, false)
	expect(t, node, small, false, "small, after an hour")
	for _, b := range rawBlocks(500) {
		must(t, node.DAG.Add(t.Context(), b))
	}
	if tidyNow(t, k, false) {
		t.Error("growth causes a walk, although every member holds everything")
	}
	if !tidyNow(t, k, true) || tidyNow(t, k, true) {
		t.Error("growth must cause exactly one walk")
	}
}

func TestReleasedCopiesAreBounded(t *testing.T) {
	var g garbage
	for range maxReleased + 10 {
		g.add(releasedCopy{bytes: 1, generation: 1})
	}
	if len(g.released) != maxReleased || !g.releasesDue(large) {
		t.Errorf("%d copies are noted, want %d and a walk", len(g.released), maxReleased)
	}
	g.walked(7, 2)
	if len(g.released) != 0 || g.bytes != 0 || g.found != 7 {
		t.Errorf("after the walk: %d copies, %d bytes", len(g.released), g.bytes+g.found)
	}
}
