package ipfs

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/exchange/offline"
	"github.com/ipfs/boxo/ipld/merkledag"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/test/testkit"
)

func newMaintainer(t testing.TB, node *core.IpfsNode) (*packMaintainer, *LocalPins) {
	t.Helper()
	pins := newPins(t, node)
	return NewMaintainer(node, pins, slog.New(slog.NewTextHandler(t.Output(), nil))).(*packMaintainer),
		pins
}

func noFiles(context.Context) error { return nil }

func checkCopies(t testing.TB, m *packMaintainer) {
	t.Helper()
	testkit.Must(t, m.checkCopies(t.Context(), noFiles))
}

func (tr tree) cids() []cid.Cid { return []cid.Cid{tr.root.Cid(), tr.left.Cid(), tr.right.Cid()} }

// expect fails the test unless the node has all blocks of a tree, or none.
func expect(t testing.TB, node *core.IpfsNode, tr tree, here bool, which string) {
	t.Helper()
	for _, has := range stored(t, node, tr.cids()...) {
		if has != here {
			t.Errorf("a block of the %s tree is here: %t", which, has)
		}
	}
}

// Freeing space removes no blocks of pins and running uploads.
func TestFreeSparesWhatIsNeeded(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	pinned, unpinned, again := addTree(t, node, "pinned"), addTree(t, node, "unpinned"),
		addTree(t, node, "uploaded again")
	testkit.Must(t, pins.PinLocally(t.Context(), pinOf(pinned.root, -1)))
	if _, err := pins.store.NextGeneration(); err != nil {
		t.Fatal(err)
	}
	upload := node.Blockstore.PinLock(t.Context())
	uploaded := addTree(t, node, "uploaded")
	addTree(t, node, "uploaded again")
	if _, err := k.free(t.Context(), 1<<40, true); err != nil {
		t.Fatal(err)
	}
	expect(t, node, pinned, true, "pinned")
	expect(t, node, uploaded, true, "uploaded")
	expect(t, node, again, true, "again uploaded")
	expect(t, node, unpinned, false, "unpinned")

	upload.Unlock(t.Context()) // without a pin
	if _, err := k.free(t.Context(), 1<<40, true); err != nil {
		t.Fatal(err)
	}
	expect(t, node, pinned, true, "pinned")
	expect(t, node, uploaded, false, "given up")
}

// While there is free space, content that was just added without a pin stays. A client may pin it
// next.
func TestRecentContentStaysWhileSpaceIsFree(t *testing.T) {
	node := newNode(t)
	k, _ := newMaintainer(t, node)
	added := addTree(t, node, "added without a pin")
	makeSpace := func(max int64) {
		t.Helper()
		k.Limit(blocks.Limits{Max: max})
		testkit.Must(t, k.makeSpace(t.Context(), func(context.Context) error { return nil }))
	}
	used := k.store.Stats().Used()
	makeSpace(used + used/50) // less free than there should be
	expect(t, node, added, true, "recent")
	makeSpace(1)
	expect(t, node, added, false, "recent, without space")
}

// After a refused write its blocks go, although they are recent and have left a little free space.
func TestRefusedContentGoes(t *testing.T) {
	node := newNode(t)
	k, _ := newMaintainer(t, node)
	k.Limit(blocks.Limits{Max: 40<<20 + 1<<19})
	for n := byte(0); node.Blockstore.Put(t.Context(),
		block.NewBlock(append(make([]byte, 1<<20), n))) == nil; n++ {
	}
	testkit.Must(t, k.makeSpace(t.Context(), func(context.Context) error { return nil }))
	if space, err := k.Space(); err != nil || space.Free < 8<<20 {
		t.Errorf("space for %d bytes, %v, want a fifth, which ends the alerts", space.Free, err)
	}
}

// After an hour, content without a pin is removed when pins have nearly filled the space.
func TestAges(t *testing.T) {
	var a generationAges
	now := time.Now()
	for _, c := range []struct {
		after      time.Duration
		generation uint32
		want       uint32
	}{{0, 5, 0}, {time.Minute, 6, 0}, {minGarbageAge, 7, 5}, {minGarbageAge + time.Minute, 8, 5},
		{2 * minGarbageAge, 9, 7}} {
		if got := a.note(now.Add(c.after), c.generation); got != c.want {
			t.Errorf("after %s: generation %d, want %d", c.after, got, c.want)
		}
	}
}

// An add to a full store gets the space of unneeded blocks, without a failure first.
func TestAddFreesSpace(t *testing.T) {
	node := newNode(t)
	k, _ := newMaintainer(t, node)
	k.Limit(blocks.Limits{Max: 24 << 20})
	add := func(n int) error {
		data := make([]byte, 1<<20)
		data[0] = byte(n)
		return node.Blockstore.Put(t.Context(), block.NewBlock(data))
	}
	n := 0
	for ; add(n) == nil; n++ {
		if n > 30 {
			t.Fatal("the store takes more than it may")
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() {
		served <- k.Serve(ctx, MaintenanceHooks{DropUnwanted: func(context.Context) error { return nil },
			EndPausedUploads: func(context.Context) bool { return false },
			CheckFiles:       noFiles,
			Shared:           func(context.Context) bool { return false },
			VerifyEvery:      func() time.Duration { return time.Hour }})
	}()
	defer func() { cancel(); <-served }()
	testkit.Await(t, "an add finds space", func() bool { return add(n) == nil })
	for range 50 {
		n++
		if err := add(n); err != nil {
			t.Fatalf("block %d, though none is pinned: %v", n, err)
		}
	}
}

// Content that only the gateway has read is removed for space. Content that was pinned later stays.
func TestGatewayContentIsCached(t *testing.T) {
	has, reads := newNode(t), newNode(t)
	testkit.Connect(t, has.PeerHost, reads.PeerHost)
	k, pins := newMaintainer(t, reads)
	visited, kept := addTree(t, has, "visited"), addTree(t, has, "kept")
	for _, tr := range []tree{visited, kept} {
		for _, c := range tr.cids() {
			if _, err := reads.DAG.Get(blocks.CacheOnly(within(t, 20*time.Second)), c); err != nil {
				t.Fatal(err)
			}
		}
		expect(t, reads, tr, true, "read")
	}
	if err := pins.FetchOnto(within(t, 20*time.Second), pinOf(kept.root, -1),
		FetchOptions{}); err != nil {
		t.Fatal(err)
	}
	if stats := k.store.Stats(); stats.Cached == 0 {
		t.Errorf("nothing is cached: %+v", stats)
	}
}

func removePacks(t testing.TB, dir string) {
	t.Helper()
	packs, err := os.ReadDir(filepath.Join(dir, blocks.Dir))
	testkit.Must(t, err)
	for _, p := range packs {
		if filepath.Ext(p.Name()) == ".car" {
			testkit.Must(t, os.Remove(filepath.Join(dir, blocks.Dir, p.Name())))
		}
	}
}

// Damaged blocks are fetched from other nodes.
func TestDamagedBlocksAreMended(t *testing.T) {
	has := newNode(t)
	tr := addTree(t, has, "damaged")
	dir := filepath.Join(t.TempDir(), "ipfs")
	node := openNode(t, dir)
	testkit.Must(t, node.DAG.AddMany(t.Context(), tr.nodes()))
	closeNode(t, node)
	removePacks(t, dir)
	node = openNode(t, dir)
	testkit.Connect(t, has.PeerHost, node.PeerHost)
	k, pins := newMaintainer(t, node)
	expect(t, node, tr, false, "lost")
	// A new peer's first scan may take hours, and the check reads no pin meanwhile.
	pins.CollectOnlyIf(func() error { return errors.New("the scan is running") })
	testkit.Must(t, k.CheckPins(t.Context(),
		func(context.Context) error { return errors.New("all pins were read") }))
	pins.CollectOnlyIf(func() error { return nil })
	testkit.Must(t, k.repair(within(t, time.Minute)))
	expect(t, node, tr, true, "mended")
}

// A block that no peer has counts as damaged while a pin needs it.
func TestLostBlockIsForgottenWithItsPin(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	lost := merkledag.NewRawNode([]byte("lost"))
	if err := errors.Join(k.store.MarkTrusted(), node.DAG.Add(t.Context(), lost),
		pins.PinLocally(t.Context(), pinOf(lost, -1))); err != nil {
		t.Fatal(err)
	}
	hash := lost.Cid().Hash()
	testkit.Must(t, errors.Join(k.store.Store.Delete(hash), k.store.MarkMissing(cid.Raw, hash)))
	node.Exchange = offline.Exchange(node.Blockstore) // no peer can answer
	mend := func(want int64, when string) {
		t.Helper()
		k.urgent.Store(true)
		testkit.Must(t, k.repair(t.Context()))
		if missing := k.store.Stats().Missing; missing != want {
			t.Errorf("%s: %d blocks are missing instead of %d", when, missing, want)
		}
	}
	mend(1, "pinned")
	if held, err := pins.Has(t.Context(), pinOf(lost, -1)); held || err != nil {
		t.Errorf("the pin of a lost block is held: %t, %v", held, err)
	}
	testkit.Must(t, pins.Unpin(t.Context(), lost.Cid()))
	mend(0, "unpinned")
}

// Pins that share a lost block are not held until it is back. Their other blocks stay.
func TestDamagedPinsAreNotHeld(t *testing.T) {
	node, ctx := newNode(t), t.Context()
	k, pins := newMaintainer(t, node)
	tr, whole := addTree(t, node, "damaged"), addTree(t, node, "whole")
	above := new(merkledag.ProtoNode)
	inlined := cid.NewCidV1(cid.Raw, multihash.Multihash{multihash.IDENTITY, 0})
	if err := errors.Join(above.AddNodeLink("shared", tr.root), node.DAG.Add(ctx, above),
		pins.PinLocally(ctx, pinOf(above, -1)), pins.PinLocally(ctx, pinOf(tr.root, -1)),
		pins.PinLocally(ctx, pinOf(whole.root, -1)),
		pins.PinLocally(ctx, clusterapi.PinCid(clusterapi.NewCid(inlined))),
		k.store.Store.Delete(tr.left.Cid().Hash())); err != nil {
		t.Fatal(err)
	}
	found := cid.NewSet()
	if err := pins.FindDamaged(ctx, found.Add); err != nil || found.Len() != 2 ||
		!found.Has(above.Cid()) || !found.Has(tr.root.Cid()) {
		t.Errorf("got the damaged pins %v, %v", found.Keys(), err)
	}
	if status, err := pins.Status(ctx, above.Cid()); status != clusterapi.IPFSPinStatusRecursive {
		t.Errorf("collections do not spare the damaged pin: %v, %v", status, err)
	}
	if pins.PinLocally(ctx, pinOf(above, -1)) == nil {
		t.Error("a pin is pinned again without its lost block")
	}
	testkit.Must(t, node.DAG.Add(ctx, tr.left))
	testkit.Must(t, pins.PinLocally(ctx, pinOf(above, -1)))
	if held, err := pins.Has(ctx, pinOf(above, -1)); !held {
		t.Errorf("a pin is not held after it was pinned again: %v", err)
	}
}

// A CID may contain a small block, which then is in no store.
func TestInlinedBlockIsNotMissed(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	for _, codec := range []uint64{cid.Raw, cid.DagProtobuf} {
		inlined := cid.NewCidV1(codec, multihash.Multihash{multihash.IDENTITY, 0})
		if err := pins.PinLocally(t.Context(), clusterapi.PinWithOpts(clusterapi.NewCid(inlined),
			clusterapi.PinOptions{})); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := k.findLost(t.Context()); err != nil || k.store.Stats().Missing != 0 {
		t.Errorf("%d blocks are missing, %v", k.store.Stats().Missing, err)
	}
	// An earlier build may count it as missing. It can be fetched, but not stored.
	node.Exchange = offline.Exchange(node.Blockstore)
	if err := errors.Join(k.store.MarkMissing(cid.Raw, multihash.Multihash{multihash.IDENTITY, 0}),
		k.repair(t.Context())); err != nil {
		t.Fatal(err)
	}
	if missing := k.store.Stats().Missing; missing != 0 {
		t.Errorf("%d blocks are still missing", missing)
	}
}

// After the loss of a store with its index, the pins show which blocks are missing.
func TestLostStoreIsMended(t *testing.T) {
	has := newNode(t)
	tr := addTree(t, has, "lost")
	dir := filepath.Join(t.TempDir(), "ipfs")
	node := openNode(t, dir)
	testkit.Must(t, node.DAG.AddMany(t.Context(), tr.nodes()))
	testkit.Must(t, newPins(t, node).PinLocally(t.Context(), pinOf(tr.root, -1)))
	closeNode(t, node)
	testkit.Must(t, os.RemoveAll(filepath.Join(dir, blocks.Dir)))
	node = openNode(t, dir)
	testkit.Connect(t, has.PeerHost, node.PeerHost)
	k, _ := newMaintainer(t, node)
	expect(t, node, tr, false, "lost")
	inOrder := func(context.Context) error { return nil }
	if err := errors.Join(k.CheckPins(within(t, time.Minute), inOrder),
		k.repair(within(t, time.Minute))); err != nil {
		t.Fatal(err)
	}
	expect(t, node, tr, true, "mended")
	if doubtful, err := k.store.Untrusted(); doubtful || err != nil {
		t.Errorf("the store is still in doubt: %t, %v", doubtful, err)
	}
}

func TestBlocksOfARunningFetchAreNotMissed(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	begun := makeTree(t, "begun")
	testkit.Must(t, node.DAG.Add(t.Context(), begun.root))
	defer pins.Hold(begun.root.Cid())()
	defer pins.Hold(makeTree(t, "absent").root.Cid())()
	if _, err := k.findLost(t.Context()); err != nil || k.store.Stats().Missing != 0 {
		t.Errorf("got %d missing blocks, %v, want none", k.store.Stats().Missing, err)
	}
}
