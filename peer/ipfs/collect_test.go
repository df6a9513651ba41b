package ipfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/gc"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// parentOf returns a node that links to others.
func parentOf(t testing.TB, name string, children ...ipld.Node) *merkledag.ProtoNode {
	t.Helper()
	parent := merkledag.NodeWithData([]byte(name))
	for i, child := range children {
		testkit.Must(t, parent.AddNodeLink(fmt.Sprint(i), child))
	}
	return parent
}

// collect runs a collection, and returns the hashes of the removed blocks.
func collect(t testing.TB, k Maintainer) (removed []string) {
	t.Helper()
	testkit.Must(t, k.Collect(t.Context(), func(c cid.Cid, _ int) error {
		removed = append(removed, c.Hash().B58String())
		return nil
	}))
	return removed
}

// readingStore counts the reads of dag-pb, and fails those of one block.
type readingStore struct {
	blockstore.GCBlockstore
	failing       cid.Cid
	leaves, inner atomic.Int64
}

func (s *readingStore) Get(ctx context.Context, c cid.Cid) (block.Block, error) {
	if c == s.failing {
		return nil, errors.New("the disk has failed")
	}
	b, err := s.GCBlockstore.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	if links, _ := dags.DecodeLinks(b); len(links) == 0 {
		s.leaves.Add(1)
	} else {
		s.inner.Add(1)
	}
	return b, nil
}

func watchReads(pins *LocalPins) *readingStore {
	s := &readingStore{GCBlockstore: pins.guard.GCBlockstore}
	pins.guard.GCBlockstore = s
	return s
}

// A collection lists the removed blocks. It reads a shared block once, however many paths lead to
// it.
func TestCollectionSparesWhatIsPinned(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	collect(t, k)
	var trees []tree
	for i := range 2*walkReaders + 3 {
		trees = append(trees, addTree(t, node, fmt.Sprint("pinned ", i)))
		testkit.Must(t, pins.PinLocally(t.Context(), pinOf(trees[i].root, clusterapi.PinModeRecursive)))
	}
	deep, direct, garbage := addTree(t, node, "deep"), addTree(t, node, "direct"),
		addTree(t, node, "garbage")
	top := deep.root
	for range 50 {
		top = parentOf(t, "", top, top)
		testkit.Must(t, node.DAG.Add(t.Context(), top))
	}
	testkit.Must(t, pins.PinLocally(t.Context(), pinOf(top, clusterapi.PinModeRecursive)))
	testkit.Must(t, pins.PinLocally(t.Context(), pinOf(direct.root, clusterapi.PinModeDirect)))

	reads := watchReads(pins)
	var want []string
	for _, c := range append(garbage.cids(), direct.left.Cid(), direct.right.Cid()) {
		want = append(want, c.Hash().B58String())
	}
	if got := collect(t, k); !slices.Equal(slices.Sorted(slices.Values(got)),
		slices.Sorted(slices.Values(want))) {
		t.Errorf("removed %v, want %v", got, want)
	}
	if got, want := reads.inner.Load(), int64(len(trees)+51); got != want {
		t.Errorf("%d blocks with links were read, want %d", got, want)
	}
	for _, tr := range append(trees, deep) {
		expect(t, node, tr, true, "pinned")
	}
	expect(t, node, garbage, false, "unpinned")
}

// A collection looks up no needed leaf in the index, where each lookup may read a page.
func TestCollectionLooksUpNoLeaves(t *testing.T) {
	disks := new(disk.Watch)
	node, err := Open(context.Background(), Options{Dir: filepath.Join(t.TempDir(), "ipfs"),
		BuildConfig: buildConfig(), CloseTimeout: 10 * time.Second, Disks: disks})
	testkit.Must(t, err)
	t.Cleanup(func() { closeNode(t, node) })
	k, pins := newMaintainer(t, node)
	var leaves []ipld.Node
	for i := range 500 {
		leaves = append(leaves, merkledag.NodeWithData(fmt.Append(nil, i)),
			merkledag.NewRawNode(fmt.Append(nil, i)))
	}
	root := parentOf(t, "root", leaves...)
	testkit.Must(t, node.DAG.AddMany(t.Context(), append(leaves, root)))
	testkit.Must(t, pins.PinLocally(t.Context(), pinOf(root, clusterapi.PinModeRecursive)))
	before := disks.Counts().Reads
	removed := collect(t, k)
	if reads := disks.Counts().Reads - before; len(removed) > 0 || reads == 0 || reads > 50 {
		t.Errorf("%d lookups and scans for %d leaves; removed: %v", reads, len(leaves), removed)
	}
}

// No walk reads a leaf of dag-pb, whatever keeps it. A new index learns them in its first walk.
func TestWalksReadNoLeaves(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ipfs")
	node := openNode(t, dir)
	pinned, held, files := addTree(t, node, "pinned"), addTree(t, node, "held"),
		addTree(t, node, "files")
	testkit.Must(t, newPins(t, node).PinLocally(t.Context(),
		pinOf(pinned.root, clusterapi.PinModeRecursive)))
	for _, first := range []int64{0, 6} {
		k, pins := newMaintainer(t, node)
		defer pins.Hold(held.root.Cid())()
		pins.ProtectAlso(func(_ context.Context, keep func(cid.Cid, Extent) error) error {
			return keep(files.root.Cid(), WholeTree)
		})
		reads := watchReads(pins)
		collect(t, k)
		if got := reads.leaves.Swap(0); got < first || got > first+1 || first == 0 && got > 0 {
			t.Errorf("the first collection has read %d leaves, want %d", got, first)
		}
		moved := addTree(t, node, "moved")
		k.Release(moved.root.Cid(), large)
		updateGarbageNow(t, k, false)
		expect(t, node, moved, false, "moved")
		_, err := k.free(t.Context(), 1<<40, true)
		testkit.Must(t, err)
		collect(t, k)
		pins.local = dags.LocalDAG(reads)
		if _, known, err := pins.Size(t.Context(), pinOf(pinned.root, clusterapi.PinModeRecursive),
			0); !known {
			t.Errorf("the size of the pin is unknown: %v", err)
		}
		if got := reads.leaves.Load(); got != 0 {
			t.Errorf("later walks have read %d leaves", got)
		}
		closeNode(t, node)
		testkit.Must(t, os.RemoveAll(filepath.Join(dir, blocks.Dir, "index-1")))
		if first == 0 {
			node = openNode(t, dir)
		}
	}
}

// Any block may be below one that cannot be read.
func TestCollectionStopsAtAnUnreadableBlock(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	pinned, garbage := addTree(t, node, "pinned"), addTree(t, node, "garbage")
	top := parentOf(t, "top", pinned.root)
	testkit.Must(t, node.DAG.Add(t.Context(), top))
	testkit.Must(t, pins.PinLocally(t.Context(), pinOf(top, clusterapi.PinModeRecursive)))
	defer pins.Hold(top.Cid())()                         // for a hold it may be absent
	node.Blocks = blockservice.New(node.Blockstore, nil) // no other node answers
	reads := watchReads(pins)
	for cause, harm := range map[string]func() error{
		"the disk has failed": func() error { reads.failing = pinned.root.Cid(); return nil },
		"it is lost here":     func() error { return k.store.Store.Delete(pinned.root.Cid().Hash()) },
	} {
		testkit.Must(t, harm())
		err := k.Collect(t.Context(), nil)
		if !errors.Is(err, gc.ErrCannotFetchAllLinks) || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: got %v", cause, err)
		}
		reads.failing = cid.Undef
		testkit.Must(t, node.DAG.Add(t.Context(), pinned.root))
		expect(t, node, pinned, true, "pinned")
		expect(t, node, garbage, true, "unpinned")
	}
}

func TestNothingIsCollectedBeforeTheCheck(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	tr := addTree(t, node, "wanted, but not in the table")
	unchecked := errors.New("not checked yet")
	pins.CollectOnlyIf(func() error { return unchecked })
	if err := k.Collect(t.Context(), nil); !errors.Is(err, unchecked) {
		t.Errorf("got %v", err)
	}
	expect(t, node, tr, true, "unchecked")
}

// A collection waits for a short request, so that it can remove the garbage of its generation. It
// goes ahead during a long one, and spares that generation. No request waits for it.
func TestCollectionAndEarlierRequests(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	before := addTree(t, node, "before")
	release := pins.ProtectNew()
	during := addTree(t, node, "during")
	pins.guard.requestWait = 0
	collect(t, k)
	expect(t, node, before, false, "earlier")
	expect(t, node, during, true, "needed")

	pins.guard.requestWait = time.Hour
	began := k.store.Generation()
	var collecting sync.WaitGroup
	collecting.Go(func() { collect(t, k) })
	testkit.Eventually(t, time.Minute, "it begins", func() bool { return k.store.Generation() > began })
	defer pins.Protect()()
	later := addTree(t, node, "later")
	release()
	collecting.Wait()
	expect(t, node, during, false, "abandoned")
	expect(t, node, later, true, "later")
}

// A request that began before block rm may commit its pin after that has checked the pinset.
func TestBlockOfARunningRequestIsNotRemoved(t *testing.T) {
	node, ctx := newNode(t), t.Context()
	pins := newPins(t, node)
	pins.guard.requestWait = time.Millisecond
	earlier := addTree(t, node, "earlier")
	defer pins.ProtectNew()()
	uploaded := addTree(t, node, "uploaded")
	for c, want := range map[cid.Cid]error{earlier.left.Cid(): nil,
		uploaded.left.Cid(): packs.ErrInUse} {
		lock := node.Blockstore.GCLock(ctx)
		if err := node.Blockstore.DeleteBlock(ctx, c); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
		lock.Unlock(ctx)
		pins.guard.requestWait = time.Hour // the next one does not wait for that request again
	}
}

// Anybody who may pin can name a root that no peer can decode. That must not stop collections.
func TestUndecodableRootStopsNoCollection(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	noise, garbage := merkledag.NewRawNode([]byte("noise")), addTree(t, node, "garbage")
	testkit.Must(t, node.DAG.Add(t.Context(), noise))
	short, err := multihash.Sum([]byte("noise"), multihash.SHA2_256, 4)
	testkit.Must(t, err)
	for _, c := range []cid.Cid{cid.NewCidV0(noise.Cid().Hash()),
		cid.NewCidV1(cid.DagCBOR, noise.Cid().Hash()), cid.NewCidV1(0x300001, noise.Cid().Hash()),
		cid.NewCidV1(cid.DagProtobuf, short)} {
		defer pins.Hold(c)()
	}
	collect(t, k)
	expect(t, node, garbage, false, "unpinned")
}

// A request that links to garbage finds none of it after a collection, and never a part. Other
// content needs no wait.
func TestHoldAllWaitsOnlyForGarbage(t *testing.T) {
	node, ctx := newNode(t), t.Context()
	k, pins := newMaintainer(t, node)
	garbage, pinned := addTree(t, node, "garbage"), addTree(t, node, "pinned")
	testkit.Must(t, pins.PinLocally(ctx, pinOf(pinned.root, clusterapi.PinModeRecursive)))
	var linking sync.WaitGroup
	pins.ProtectAlso(func(context.Context, func(cid.Cid, Extent) error) error {
		linking.Go(func() {
			defer pins.HoldAll(ctx, garbage.root.Cid())()
			expect(t, node, garbage, false, "collected")
		})
		for _, tr := range []tree{pinned, addTree(t, node, "new"), makeTree(t, "absent")} {
			pins.HoldAll(ctx, tr.root.Cid())()
		}
		return nil
	})
	collect(t, k)
	linking.Wait()
}
