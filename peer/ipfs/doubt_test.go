package ipfs

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/host"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// countedDAG counts the blocks that checks read.
type countedDAG struct {
	ipld.DAGService
	reads  int
	before func() // runs before the next read; may be nil
}

func (d *countedDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if f := d.before; f != nil {
		d.before = nil
		f()
	}
	d.reads++
	return d.DAGService.Get(ctx, c)
}

func (n *coldNode) countReads() *countedDAG {
	counted := &countedDAG{DAGService: n.pins.local}
	n.pins.local = counted
	return counted
}

// check is one run of the loop that checks the copies. It reports whether a doubt has ended.
func (n *coldNode) check() (ended bool) {
	n.Helper()
	testkit.Must(n, n.maintainer.checkWhenDue(n.Context(),
		MaintenanceHooks{CheckFiles: noFiles, AfterDoubt: func() { ended = true },
			AfterReturn: func() {}}))
	return ended
}

// After damage in one object, neither a fetch nor an add relies on a damaged block in another.
func TestPinsInASuspectStore(t *testing.T) {
	t.Parallel()
	n, ctx := newColdNode(t), t.Context()
	noticed, fetched, added := n.addCold("noticed"), n.addCold("fetched"), n.addCold("added")
	n.stop() // so that no round finds the damage
	objects, err := filepath.Glob(filepath.Join(n.dir, "*", "packs", "*.car"))
	testkit.Must(t, err)
	for _, path := range objects {
		pack := testkit.ReadFile(t, path)
		for _, tr := range []tree{noticed, fetched, added} {
			if bytes.HasSuffix(pack, tr.left.RawData()) { // a pack has one block
				pack[len(pack)-1]++
			}
		}
		testkit.Must(t, os.WriteFile(path, pack, 0o600))
	}
	if _, err := n.node.Blockstore.Get(ctx, noticed.left.Cid()); !ipld.IsNotFound(err) {
		t.Fatalf("a read of the damaged block gives %v", err)
	}
	err = n.pins.FetchOnto(ctx, pinOf(fetched.root, -1), FetchOptions{MembersOnly: true})
	if _, missing := errors.AsType[*MissingError](err); !missing {
		t.Errorf("the fetch of a damaged tree gives %v", err)
	}
	addTree(t, n.node, "added")
	if _, err := n.node.Blockstore.Get(ctx, added.left.Cid()); err != nil {
		t.Errorf("after the second add: %v", err)
	}
}

// In a doubt, earlier copies neither count nor are fetched, and new ones count. Neither the doubt
// nor its end costs a walk.
func TestCopiesInDoubt(t *testing.T) {
	t.Parallel()
	n, ctx := newColdNode(t), t.Context()
	old, unpinned := n.pin(n.addCold("old")), n.addCold("unpinned")
	n.unmount(true)
	dag := n.countReads()
	if n.check(); dag.reads > 0 || n.pins.AllChecked() || n.pins.Doubt() == nil {
		t.Errorf("the doubt has cost %d reads, or has left all pins checked", dag.reads)
	}
	if held, err := n.pins.Prove(ctx, pinOf(old.root, -1)); held || !errors.Is(err, ErrCopyInDoubt) {
		t.Errorf("the proof of a cold copy is %t, %v", held, err)
	}
	expectState(t, n.pins, old, UncheckedCopy)
	if whole, err := n.pins.HasTree(ctx, old.root.Cid()); !whole {
		t.Errorf("a cold tree would get a gap: %v", err)
	}
	if err := n.pins.PinLocally(ctx, pinOf(unpinned.root, -1)); !errors.Is(err, packs.ErrCannotRead) {
		t.Errorf("a new pin of cold blocks gives %v", err)
	}
	fresh := n.pin(addTree(t, n.node, "fresh"))
	n.check()
	expectState(t, n.pins, fresh, ProvenCopy)
	expectState(t, n.pins, old, UncheckedCopy)
	testkit.Must(t, errors.Join(n.maintainer.Reachable(), n.pins.SyncBlocks(ctx)))
	if n.maintainer.FindAbsent(ctx) == nil {
		t.Error("a removal could rely on this node")
	}

	n.mount()
	dag.reads = 0
	if ended := n.check(); !ended || dag.reads > 0 || n.refetches > 0 || !n.pins.AllChecked() {
		t.Errorf("the end is reported: %t, after %d reads and %d fetches", ended, dag.reads, n.refetches)
	}
	expectState(t, n.pins, old, ProvenCopy)
}

// A doubt that begins during the lookups of a pin does not make it partial either.
func TestDoubtDuringAProof(t *testing.T) {
	t.Parallel()
	n := newColdNode(t)
	cold, last := n.addCold("cold"), addTree(t, n.node, "last")
	both := tree{root: parentOf(t, "both")}
	for _, part := range []tree{cold, last} {
		testkit.Must(t, both.root.AddNodeLink("", part.root))
	}
	testkit.Must(t, n.node.DAG.Add(t.Context(), both.root))
	n.store.NoteLoss()
	dag := n.countReads()
	var atLast func()
	atLast = func() {
		if dag.before = atLast; dag.reads == 2 {
			n.unmount(true)
		}
	}
	dag.before = atLast
	err := n.pins.PinLocally(t.Context(), pinOf(both.root, -1))
	if !errors.Is(err, packs.ErrCannotRead) {
		t.Errorf("the pin gives %v", err)
	}
	expectState(t, n.pins, both, UncheckedCopy)
}

// After a crash, the check runs once in spite of a doubt. It finds the partial pins, and takes the
// pinned blocks out of the cache, also those behind a cold one.
func TestCheckAfterACrashInDoubt(t *testing.T) {
	t.Parallel()
	n, ctx := newColdNode(t), t.Context()
	mixed, partial := makeTree(t, "mixed"), makeTree(t, "partial")
	testkit.Must(t, n.node.DAG.AddMany(ctx, []ipld.Node{mixed.root, mixed.left, partial.root,
		partial.left}))
	n.cool(mixed.left.Cid(), partial.left.Cid())
	testkit.Must(t, n.node.DAG.Add(blocks.CacheOnly(ctx), mixed.right))
	for _, tr := range []tree{mixed, partial} {
		testkit.Must(t, n.node.Pinning.PinWithMode(ctx, tr.root.Cid(), pin.Recursive, ""))
	}
	n.shutDown() // without a check, which is like a crash
	n.unmount(false)
	n.start()
	if !n.store.CacheLocked() || n.pins.Doubt() == nil {
		t.Fatal("the start has not locked the cache, or is not in doubt")
	}
	n.check()
	cached, err := n.store.UnusedSince(mixed.right.Cid().Hash(), 0)
	if cached || err != nil || n.store.CacheLocked() {
		t.Errorf("the cache is still locked, or has a pinned block: %v", err)
	}
	expectState(t, n.pins, mixed, UncheckedCopy)
	expectState(t, n.pins, partial, PartialCopy)
	dag := n.countReads()
	n.check()
	n.mount()
	if n.check(); dag.reads > 0 {
		t.Errorf("later checks have read %d blocks", dag.reads)
	}
	expectState(t, n.pins, mixed, ProvenCopy)
	expectState(t, n.pins, partial, PartialCopy)
}

// Packs that vanish during a doubt make their pins partial, until those are fetched again.
func TestAbsentPacksAreFetchedAgain(t *testing.T) {
	t.Parallel()
	n, ctx := newColdNode(t), t.Context()
	lost := n.pin(n.addCold("lost"))
	objects, err := filepath.Glob(filepath.Join(n.dir, "*", "packs", "*"))
	testkit.Must(t, err)
	whole := n.pin(n.addCold("whole"))
	n.unmount(true)
	n.check()
	for _, path := range objects {
		testkit.Must(t, os.Remove(n.volume+".away"+path[len(n.dir):]))
	}
	n.mount()
	n.check()
	expectState(t, n.pins, whole, ProvenCopy)
	expectState(t, n.pins, lost, PartialCopy)
	next := pinOf(makeTree(t, "next").root, -1)
	if base, _ := n.pins.Base(ctx, next, clusterapi.NewCid(whole.root.Cid())); base.Defined() ||
		n.refetches == 0 {
		t.Errorf("the node relies on the base %s, or has asked for no fetch", base)
	}
	source := newNode(t)
	addTree(t, source, "lost")
	testkit.Must(t, Join(ctx, n.node, *host.InfoFromHost(source.PeerHost)))
	testkit.Must(t, n.pins.FetchOnto(ctx, pinOf(lost.root, -1), FetchOptions{}))
	expectState(t, n.pins, n.pin(lost), ProvenCopy)
}
