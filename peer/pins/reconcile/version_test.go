package reconcile

import (
	"slices"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
)

// beginVersion pins a tree, and then a version that shares its left leaf. That leaf is removed, so
// a fetch that visits it waits. The right leaf of the version has not arrived yet.
func (g *rig) beginVersion() (first, second tree) {
	g.t.Helper()
	first = g.addTree("first")
	g.feed.set(first.pin(api.PinModeRecursive))
	g.awaitLocal(first.pin(api.PinModeRecursive), api.IPFSPinStatusRecursive)
	if err := g.node.Blockstore.DeleteBlock(g.t.Context(), first.left.Cid()); err != nil {
		g.t.Fatal(err)
	}
	second.left = first.left
	second.root, second.right = testkit.NextVersion(g.t, first.root)
	g.add(second.root)
	g.feed.change(func() { g.feed.earlier = api.NewCid(first.root.Cid()) })
	g.feed.set(second.pin(api.PinModeRecursive))
	return first, second
}

func TestHolderVisitsOnlyTheNewBlocksOfAVersion(t *testing.T) {
	g := startRig(t)
	_, second := g.beginVersion()
	g.supply(second.right)
	g.awaitLocal(second.pin(api.PinModeRecursive), api.IPFSPinStatusRecursive)
}

func TestHolderFetchesAllIfTheEarlierVersionGoes(t *testing.T) {
	g := startRig(t)
	first, second := g.beginVersion()
	g.eventually("the fetch has begun", func() bool {
		return slices.Contains(g.node.Bitswap.GetWantlist(), second.right.Cid())
	})
	g.feed.remove(first.pin(api.PinModeRecursive))
	g.awaitLocal(first.pin(api.PinModeRecursive), api.IPFSPinStatusUnpinned)
	g.supply(second.right)
	g.supply(second.left)
	g.awaitLocal(second.pin(api.PinModeRecursive), api.IPFSPinStatusRecursive)
}
