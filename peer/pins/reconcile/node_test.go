package reconcile

import (
	"errors"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
)

// testNode is a node that a test can supply, connect and damage.
type testNode interface {
	Node
	LocalPins
	store(...ipld.Node)
	// connect connects another node that has some blocks. store gives it further ones.
	connect(nodeRole, []ipld.Node) (store func(...ipld.Node))
	// isSearched reports whether a fetch waits for a block from the wider network.
	isSearched(cid.Cid) bool
	// damage replaces the content of a block. mend restores it.
	damage(ipld.Node) (mend func())
	// collect removes the blocks that are neither pinned nor held.
	collect()
}

type nodeRole int

const (
	asMember nodeRole = iota
	asOutsider
)

// The node in memory and the real node pass the same checks. The reconciler does not run.
func TestNodeContract(t *testing.T) {
	for name, check := range map[string]func(*rig){
		"local pins":         checkLocalPins,
		"fetch from members": checkFetchFromMembers,
		"search":             checkSearch,
		"damage":             checkDamage,
		"collection":         checkCollection,
	} {
		runVirtual(t, name+" in memory", func(t *testing.T) { check(newRig(t)) })
		t.Run(name+" with kubo", func(t *testing.T) {
			g, _ := newRealRig(t)
			check(g)
		})
	}
}

func checkLocalPins(g *rig) {
	ctx, tr := g.t.Context(), g.addTree("pinned")
	whole, top := tr.pin(clusterapi.PinModeRecursive), tr.pin(clusterapi.PinModeDirect)
	expect := func(want clusterapi.IPFSPinStatus) {
		g.t.Helper()
		table := make(map[cid.Cid]clusterapi.IPFSPinStatus)
		testkit.Must(g.t, g.pins.Each(ctx, func(c cid.Cid, status clusterapi.IPFSPinStatus) error {
			table[c] = status
			return nil
		}))
		wantTable := map[cid.Cid]clusterapi.IPFSPinStatus{tr.root.Cid(): want}
		if want == clusterapi.IPFSPinStatusUnpinned {
			clear(wantTable)
		}
		if g.local(whole) != want || !maps.Equal(table, wantTable) || !g.pins.AllChecked() {
			g.t.Errorf("the pin is %v among %v, want %v", g.local(whole), table, want)
		}
		for _, pin := range []clusterapi.Pin{whole, top} {
			state, stateErr := g.pins.State(ctx, pin)
			held, heldErr := g.pins.Has(ctx, pin)
			proven, proofErr := g.pins.Prove(ctx, pin)
			testkit.Must(g.t, errors.Join(stateErr, heldErr, proofErr))
			if held != (localStatus(pin) == want) || proven != held ||
				state != map[bool]ipfs.CopyState{false: ipfs.NoCopy, true: ipfs.ProvenCopy}[held] {
				g.t.Errorf("%v: a %v pin has the state %d, held %t, proven %t", want, pin.Mode, state,
					held, proven)
			}
		}
	}
	expect(clusterapi.IPFSPinStatusUnpinned)
	g.pinLocally(whole)
	expect(clusterapi.IPFSPinStatusRecursive)
	testkit.Must(g.t, g.pins.PinOnto(ctx, top, clusterapi.CidUndef))
	expect(clusterapi.IPFSPinStatusDirect)
	for range 2 { // the second call finds no pin
		testkit.Must(g.t, g.pins.Unpin(ctx, tr.root.Cid()))
		expect(clusterapi.IPFSPinStatusUnpinned)
	}
	leaf := tree{root: tr.left}.pin(clusterapi.PinModeRecursive)
	absent := makeTree(g.t, "absent").pin(clusterapi.PinModeDirect)
	for pin, want := range map[*clusterapi.Pin]bool{&top: true, &leaf: true, &whole: false,
		&absent: false} {
		if got, err := g.pins.IsSingleStoredBlock(ctx, *pin); got != want || err != nil {
			g.t.Errorf("the %v pin %q is one stored block: %t, %v", pin.Mode, pin.Name, got, err)
		}
	}
}

// fetchTree fetches all blocks of a tree, and counts those that it has visited.
func (r *rig) fetchTree(tr tree, o ipfs.FetchOptions) (visited int, err error) {
	o.Progress = new(merkledag.ProgressTracker)
	if o.Watch == nil {
		o.Watch = ipfs.GiveUpWhenStalled
	}
	err = r.pins.FetchOnto(r.t.Context(), tr.pin(clusterapi.PinModeRecursive), o)
	return o.Progress.Value(), err
}

func checkFetchFromMembers(g *rig) {
	tr, small := makeTree(g.t, "with a hole"), makeTree(g.t, "only the root")
	g.addMember([]ipld.Node{tr.root, tr.right, small.root, small.left})
	g.node.connect(asOutsider, []ipld.Node{tr.left})
	g.eventually("only the member counts", func() bool { return g.pins.ReachableMembers() == 1 })
	var misses atomic.Int32
	visited, err := g.fetchTree(tr,
		ipfs.FetchOptions{MembersOnly: true, OnMissing: func() { misses.Add(1) }})
	missing, _ := errors.AsType[*ipfs.MissingError](err)
	if missing == nil || *missing != (ipfs.MissingError{Cid: tr.left.Cid(), Asked: 1}) ||
		visited != 2 || misses.Load() != 1 || !g.hasBlock(tr.right) {
		g.t.Errorf("got %+v after %d blocks and %d calls of OnMissing: %v", missing, visited,
			misses.Load(), err)
	}
	g.eventually("a probe gets the root", func() bool { // FetchRoots may skip any root
		g.pins.FetchRoots(g.t.Context(), []cid.Cid{tr.left.Cid(), small.root.Cid()})
		return g.hasBlock(small.root)
	})
	if g.hasBlock(small.left) || g.hasBlock(tr.left) {
		g.t.Error("a block below a root is here, or the block of an outside node")
	}
}

func checkSearch(g *rig) {
	tr := makeTree(g.t, "searched")
	g.node.connect(asOutsider, []ipld.Node{tr.root, tr.right})
	_, err := g.fetchTree(tr, ipfs.FetchOptions{Watch: func(idle time.Duration) error {
		if idle > 0 && g.hasBlock(tr.right) {
			return errOthersWait
		}
		return ipfs.GiveUpWhenStalled(idle)
	}})
	if !errors.Is(err, errOthersWait) {
		g.t.Errorf("the watch function has not ended the fetch: %v", err)
	}
	late := makeTree(g.t, "supplied")
	g.add(late.root, late.right)
	fetched := make(chan error, 1)
	go func() {
		_, err := g.fetchTree(late, ipfs.FetchOptions{})
		fetched <- err
	}()
	g.supply(late.left)
	testkit.Must(g.t, <-fetched)
}

func checkDamage(g *rig) {
	tr := g.addTree("damaged")
	mend := g.node.damage(tr.left)
	_, err := g.fetchTree(tr, ipfs.FetchOptions{MembersOnly: true})
	if _, missing := errors.AsType[*ipfs.MissingError](err); err == nil || missing {
		g.t.Errorf("the fetch of a damaged block ends with %v", err)
	}
	mend()
	if visited, err := g.fetchTree(tr, ipfs.FetchOptions{}); visited != 3 || err != nil {
		g.t.Errorf("after the repair the fetch visits %d blocks: %v", visited, err)
	}
}

func checkCollection(g *rig) {
	whole, top, unused := g.addTree("whole"), g.addTree("top"), g.addTree("unused")
	held := makeTree(g.t, "held")
	g.add(held.root, held.left)
	g.pinLocally(whole.pin(clusterapi.PinModeRecursive))
	g.pinLocally(top.pin(clusterapi.PinModeDirect))
	release := g.pins.Hold(held.root.Cid())
	g.node.collect()
	for block, want := range map[*merkledag.ProtoNode]bool{whole.left: true, top.root: true,
		held.left: true, top.left: false, unused.root: false} {
		if g.hasBlock(block) != want {
			g.t.Errorf("the block %q is kept: %t", block.Data(), !want)
		}
	}
	release()
	g.node.collect()
	if g.hasBlock(held.left) {
		g.t.Error("a block stays after the end of its hold")
	}
}
