package ipfs

import (
	"context"
	"errors"
	"fmt"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// Every part of kubo uses localPinner, whatever the node announces.
func TestNodeUsesOurPinner(t *testing.T) {
	for _, strategy := range []string{"all", "pinned", "roots", "pinned+mfs"} {
		node := openNode(t, t.TempDir()+"/ipfs", func(conf *kuboconfig.Config) error {
			conf.Provide.Strategy = kuboconfig.NewOptionalString(strategy)
			return nil
		})
		tr := addTree(t, node, strategy)
		if err := newPins(t, node).PinLocally(t.Context(),
			pinOf(tr.root, clusterapi.PinModeRecursive)); err != nil {
			t.Fatal(err)
		}
		if how, is, err := node.Pinning.IsPinned(t.Context(), tr.left.Cid()); err != nil || !is ||
			how != tr.root.Cid().String() {
			t.Errorf("%s: the leaf is pinned by %q, %t, %v", strategy, how, is, err)
		}
		closeNode(t, node)
	}
}

// Kubo's ways to change pins would bypass the pinset, so they fail and change nothing.
func TestLocalPinsCannotBeChangedDirectly(t *testing.T) {
	node, ctx := newNode(t), t.Context()
	p := node.Pinning
	one, two := addTree(t, node, "one").root, addTree(t, node, "two").root
	if err := p.PinWithMode(ctx, one.Cid(), pinner.Recursive, ""); err != nil {
		t.Fatal(err)
	}
	for name, err := range map[string]error{
		"pin":      p.Pin(ctx, two, true, ""),
		"indirect": p.PinWithMode(ctx, two.Cid(), pinner.Indirect, ""),
		"update":   p.Update(ctx, one.Cid(), two.Cid(), true),
		"unpin":    p.Unpin(ctx, one.Cid(), true),
	} {
		if err == nil {
			t.Errorf("%s has succeeded", name)
		}
	}
	got, err := p.CheckIfPinned(ctx, one.Cid(), two.Cid())
	if err != nil || got[0].Mode != pinner.Recursive || got[1].Pinned() {
		t.Errorf("the pins are %v, %v", got, err)
	}
}

func TestClosedPinnerSaysSo(t *testing.T) {
	node := newNode(t)
	p := node.Pinning
	for _, name := range []string{"a", "b", "c"} {
		root := addTree(t, node, name).root.Cid()
		if err := p.PinWithMode(t.Context(), root, pinner.Recursive, ""); err != nil {
			t.Fatal(err)
		}
	}
	// A stream without a reader must not block Close.
	abandoned := p.RecursiveKeys(t.Context(), false)
	if first := <-abandoned; first.Err != nil {
		t.Fatal(first.Err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	if _, _, err := p.IsPinned(t.Context(), cid.Undef); !errors.Is(err, pinner.ErrClosed) {
		t.Errorf("IsPinned: %v", err)
	}
	if last := <-p.DirectKeys(t.Context(), false); !errors.Is(last.Err, pinner.ErrClosed) {
		t.Errorf("DirectKeys: %v", last.Err)
	}
	if err := p.Flush(t.Context()); !errors.Is(err, pinner.ErrClosed) {
		t.Errorf("Flush: %v", err)
	}
}

// A hold protects blocks from collections without a pin, until its release.
func TestHoldOutlastsACollection(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	tr := addTree(t, node, "held")
	for i, release := range []func(){pins.Hold(tr.root.Cid()), pins.Hold(tr.root.Cid()), func() {}} {
		collect(t, k)
		if got, want := stored(t, node, tr.left.Cid())[0], i < 2; got != want {
			t.Errorf("with %d holds released: stored %t", i, got)
		}
		release()
		release() // a second call has no effect
	}
}

// After a failed store the next pin ends the process. Other failures do not.
func TestFailedBlocksAreReported(t *testing.T) {
	_, node := newConnector(t)
	table := newPinTable(dssync.MutexWrap(datastore.NewMapDatastore()))
	var failure error
	p := newLocalPinner(table, node.DAG, func(context.Context) error { return failure })
	var lost error
	report := func(err error) { lost = err }
	p.onFailure.Store(&report)
	c := addTree(t, node, "failing").root.Cid()
	for _, c2 := range []struct {
		failure error
		lost    bool
	}{{nil, false}, {context.Canceled, false}, {fmt.Errorf("sync: %w", packs.ErrFailed), true}} {
		failure, lost = c2.failure, nil
		if err := p.PinWithMode(t.Context(), c, pinner.Recursive, ""); !errors.Is(err, failure) {
			t.Errorf("pin with %v: %v", failure, err)
		}
		if (lost != nil) != c2.lost {
			t.Errorf("after %v was told %v", failure, lost)
		}
	}
}
