package reconcile

import (
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// startChecked runs a reconciler on a real node whose blocks are checked, so that it uses bases.
func startChecked(t *testing.T) (*rig, realNode) {
	t.Helper()
	g, node := newRealRig(t)
	ipfstest.Check(t, node.kubo, node.LocalPins)
	close(g.feed.ready)
	g.serve()
	return g, node
}

// twoVersions pins a tree, and stores the root of a version that shares its left leaf. That leaf is
// removed, so a fetch that visits it waits. The right leaf of the version has not arrived yet.
func twoVersions(t *testing.T) (r *rig, first, second tree) {
	t.Helper()
	r, node := startChecked(t)
	first = r.addTree("first")
	r.feed.set(first.pin(clusterapi.PinModeRecursive))
	r.awaitLocal(first.pin(clusterapi.PinModeRecursive), clusterapi.IPFSPinStatusRecursive)
	node.remove(first.left)
	second.left = first.left
	second.root, second.right = testkit.NextVersion(r.t, first.root)
	r.add(second.root)
	r.feed.change(func() { r.feed.earlier[second.root.Cid()] = first.root.Cid() })
	return r, first, second
}

func TestHolderVisitsOnlyTheNewBlocksOfAVersion(t *testing.T) {
	for name, commit := range map[string]func(r *rig, first, second clusterapi.Pin){
		"the earlier one stays": func(g *rig, _, second clusterapi.Pin) { g.feed.set(second) },
		"one replaces the other": func(g *rig, first, second clusterapi.Pin) {
			g.feed.change(func() {
				delete(g.feed.pins, first.Cid.Cid)
				g.feed.pins[second.Cid.Cid] = second
				g.feed.changes.CIDs = append(g.feed.changes.CIDs, first.Cid, second.Cid)
			})
		},
		"the holder lacks one in between": func(g *rig, first, second clusterapi.Pin) {
			between := makeTree(g.t, "between").root.Cid()
			g.feed.change(func() {
				g.feed.earlier[second.Cid.Cid], g.feed.earlier[between] = between, first.Cid.Cid
			})
			g.feed.set(second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			g, first, second := twoVersions(t)
			commit(g, first.pin(clusterapi.PinModeRecursive), second.pin(clusterapi.PinModeRecursive))
			g.supply(second.right)
			g.awaitLocal(second.pin(clusterapi.PinModeRecursive), clusterapi.IPFSPinStatusRecursive)
			g.feed.remove(first.pin(clusterapi.PinModeRecursive))
			g.awaitLocal(first.pin(clusterapi.PinModeRecursive), clusterapi.IPFSPinStatusUnpinned)
		})
	}
}

func TestHolderFetchesAllIfTheEarlierVersionGoes(t *testing.T) {
	g, first, second := twoVersions(t)
	g.feed.set(second.pin(clusterapi.PinModeRecursive))
	g.eventually("the fetch has begun", func() bool { return g.isSearched(second.right.Cid()) })
	g.feed.remove(first.pin(clusterapi.PinModeRecursive))
	if err := g.DropUnwanted(t.Context()); err != nil { // as before a collection
		t.Fatal(err)
	}
	g.supply(second.right)
	g.supply(second.left)
	g.awaitLocal(second.pin(clusterapi.PinModeRecursive), clusterapi.IPFSPinStatusRecursive)
}

// The log's first entry is removed, so a fetch that visits it waits.
func TestHolderSkipsALinkedPinWhileItStays(t *testing.T) {
	for _, stays := range []bool{true, false} {
		g, node := startChecked(t)
		log := testkit.Log(t, "log", 3)
		payload := merkledag.NewRawNode([]byte("payload"))
		entry := testkit.LogEntry(t, "new", log[2].Cid(), payload.Cid())
		everywhere := clusterapi.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}
		head := clusterapi.PinWithOpts(clusterapi.NewCid(log[2].Cid()), everywhere)
		next := clusterapi.PinWithOpts(clusterapi.NewCid(entry.Cid()), everywhere)
		g.add(append(log, entry)...)
		g.feed.set(head)
		g.awaitLocal(head, clusterapi.IPFSPinStatusRecursive)
		node.remove(log[0])
		g.feed.set(next)
		g.eventually("the fetch has begun", func() bool { return g.isSearched(payload.Cid()) })
		if !stays {
			g.feed.remove(head)
			testkit.Must(t, g.DropUnwanted(t.Context()))
		}
		g.supply(payload)
		if !stays {
			g.supply(log[0])
		}
		g.awaitLocal(next, clusterapi.IPFSPinStatusRecursive)
	}
}
