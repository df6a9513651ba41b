package ipfs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/gc"
)

// parentOf returns a node that links to others.
func parentOf(t testing.TB, name string, children ...ipld.Node) *merkledag.ProtoNode {
	t.Helper()
	parent := merkledag.NodeWithData([]byte(name))
	for i, child := range children {
		must(t, parent.AddNodeLink(fmt.Sprint(i), child))
	}
	return parent
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Kubo's own set stays empty, and shared blocks are read once, however many paths lead to them.
func TestCollectionMarksForKubo(t *testing.T) {
	node := newNode(t)
	pins := newPins(t, node)
	var trees []tree
	for i := range 2*markReaders + 3 {
		trees = append(trees, addTree(t, node, fmt.Sprint("pinned ", i)))
		must(t, pins.PinLocally(t.Context(), pinOf(trees[i].root, api.PinModeRecursive)))
	}
	deep, direct, garbage := addTree(t, node, "deep"), addTree(t, node, "direct"),
		addTree(t, node, "garbage")
	top := deep.root
	for range 50 {
		top = parentOf(t, "", top, top)
		must(t, node.DAG.Add(t.Context(), top))
	}
	must(t, pins.PinLocally(t.Context(), pinOf(top, api.PinModeRecursive)))
	must(t, pins.PinLocally(t.Context(), pinOf(direct.root, api.PinModeDirect)))

	store, pinner := pins.Marking(node.Blockstore)
	if _, err := store.AllKeysChan(t.Context()); !errors.Is(err, errUnmarked) {
		t.Errorf("a sweep before the marking: got %v", err)
	}
	own, err := gc.ColoredSet(t.Context(), pinner, pins.local, nil, make(chan gc.Result, 99))
	must(t, err)
	if own.Len() != 0 {
		t.Errorf("kubo keeps %d CIDs in memory", own.Len())
	}
	_, err = NewConnector(node, pins, t.TempDir()).Collect(t.Context(), node.Blockstore)
	must(t, err)
	for _, tr := range append(trees, deep) {
		expect(t, node, tr, true, "pinned")
	}
	expect(t, node, garbage, false, "unpinned")
	if got := stored(t, node, direct.cids()...); !slices.Equal(got, []bool{true, false, false}) {
		t.Errorf("of a direct pin these blocks are left: %v", got)
	}
}

// faultyStore fails some reads of one block.
type faultyStore struct {
	blockstore.GCBlockstore
	of       cid.Cid
	failures atomic.Int64
}

func (s *faultyStore) Get(ctx context.Context, c cid.Cid) (block.Block, error) {
	if c == s.of && s.failures.Add(-1) >= 0 {
		return nil, errors.New("the disk has failed")
	}
	return s.GCBlockstore.Get(ctx, c)
}

func TestCollectionKeepsWhatIsBelowAnUnreadableBlock(t *testing.T) {
	node := newNode(t)
	pins := newPins(t, node)
	pinned := addTree(t, node, "pinned")
	top := parentOf(t, "top", pinned.root)
	must(t, node.DAG.Add(t.Context(), top))
	must(t, pins.PinLocally(t.Context(), pinOf(top, api.PinModeRecursive)))
	for failures, aborted := range map[int64]bool{1: false, 99: true} {
		garbage := addTree(t, node, "garbage")
		store := &faultyStore{GCBlockstore: node.Blockstore, of: pinned.root.Cid()}
		store.failures.Store(failures)
		result, err := NewConnector(node, pins, t.TempDir()).Collect(t.Context(), store)
		must(t, err)
		expect(t, node, pinned, true, "pinned")
		expect(t, node, garbage, aborted, "unpinned")
		if strings.Contains(fmt.Sprint(result.Keys), "the disk has failed") != aborted {
			t.Errorf("after %d failed reads: got %v", failures, result.Keys)
		}
	}
}
