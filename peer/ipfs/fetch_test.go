package ipfs

import (
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/testkit"
)

func TestMemoryOfAFetchIsBounded(t *testing.T) {
	const folders, files, budget = 300, 500, 6 << 20 // a set of their CIDs takes twice as much
	node, root := newNode(t), new(merkledag.ProtoNode)
	for f := range folders {
		links := make([]*ipld.Link, files)
		for i := range links { // inline, which saves storing them
			hash := binary.BigEndian.AppendUint32([]byte{0, 32, 29: 0}, uint32(f*files+i))
			links[i] = &ipld.Link{Cid: cid.NewCidV1(cid.Raw, hash)}
		}
		if f == folders-1 {
			links[files-1].Cid = rawBlocks(1)[0].Cid()
		}
		folder := new(merkledag.ProtoNode)
		testkit.Must(t, folder.SetLinks(links))
		testkit.Must(t, errors.Join(node.DAG.Add(t.Context(), folder), root.AddNodeLink("", folder)))
	}
	testkit.Must(t, node.DAG.Add(t.Context(), root))
	pins, progress := newPins(t, node), new(merkledag.ProgressTracker)
	enough := errors.New("only the last block is missing")
	before, _ := testkit.LiveHeap()
	err := pins.FetchOnto(within(t, time.Minute), pinOf(root, clusterapi.PinModeRecursive),
		FetchOptions{Progress: progress, Watch: func(time.Duration) error {
			if progress.Value() < folders*(files+1) {
				return nil
			}
			if now, _ := testkit.LiveHeap(); now-before > budget {
				t.Errorf("the fetch keeps %d bytes, want at most %d", now-before, budget)
			}
			return enough
		}})
	if !errors.Is(err, enough) {
		t.Fatal(err)
	}
}

func TestWalksEndDespiteManyPaths(t *testing.T) {
	const levels = 40
	node := newNode(t)
	pins, level := newPins(t, node), []ipld.Node{parentOf(t, "left"), parentOf(t, "right")}
	for range levels {
		testkit.Must(t, node.DAG.AddMany(t.Context(), level))
		level = []ipld.Node{parentOf(t, "left", level...), parentOf(t, "right", level...)}
	}
	testkit.Must(t, node.DAG.Add(t.Context(), level[0]))
	pin, progress := pinOf(level[0], clusterapi.PinModeRecursive), new(merkledag.ProgressTracker)
	testkit.Must(t, pins.PinLocally(t.Context(), pin))
	for name, walk := range map[string]func(context.Context) error{
		"fetch": func(ctx context.Context) error {
			return pins.FetchOnto(ctx, pin, FetchOptions{Progress: progress})
		},
		"size":   func(ctx context.Context) error { _, _, err := pins.Size(ctx, pin, 0); return err },
		"weight": func(ctx context.Context) error { _, err := pins.EstimateSize(ctx, pin); return err },
		"damage": func(ctx context.Context) error {
			return pins.FindDamaged(ctx, func(c cid.Cid) { t.Errorf("%s counts as damaged", c) })
		},
		"indirect pin": func(ctx context.Context) error {
			_, _, err := node.Pinning.IsPinned(ctx, level[1].Cid())
			return err
		},
	} {
		if err := walk(within(t, time.Minute)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if got := progress.Value(); got != 2*levels+1 {
		t.Errorf("the fetch has visited %d blocks, want %d", got, 2*levels+1)
	}
}
