package ipfs

import (
	"errors"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/testkit"
)

func TestSize(t *testing.T) {
	node := newNode(t)
	pins, whole, partial := newPins(t, node), addTree(t, node, "whole"), makeTree(t, "partial")
	twice := whole.root.Copy().(*merkledag.ProtoNode)
	if err := errors.Join(twice.AddNodeLink("again", whole.left), node.DAG.Add(t.Context(), twice),
		node.DAG.Add(t.Context(), partial.root)); err != nil {
		t.Fatal(err)
	}
	root, leaves := len(whole.root.RawData()), len(whole.left.RawData())+len(whole.right.RawData())
	for name, c := range map[string]struct {
		pin        clusterapi.Pin
		most, want int // want 0: unknown
	}{
		"recursive":       {pinOf(whole.root, clusterapi.PinModeRecursive), 0, root + leaves},
		"direct":          {pinOf(whole.root, clusterapi.PinModeDirect), 0, root},
		"shared block":    {pinOf(twice, clusterapi.PinModeRecursive), 0, len(twice.RawData()) + leaves},
		"above the limit": {pinOf(whole.root, clusterapi.PinModeRecursive), 1, root},
		"missing block":   {pinOf(partial.root, clusterapi.PinModeRecursive), 0, 0},
	} {
		got, known, err := pins.Size(t.Context(), c.pin, uint64(c.most))
		if err != nil || got != uint64(c.want) || known != (c.want > 0) {
			t.Errorf("%s: got %d, known %t, %v; want %d", name, got, known, err, c.want)
		}
	}
}

func TestWeigh(t *testing.T) {
	node := newNode(t)
	pins := newPins(t, node)
	own := func(nodes ...ipld.Node) (bytes uint64) {
		for _, n := range nodes {
			bytes += uint64(len(n.RawData()))
		}
		return bytes
	}
	leaf := merkledag.NewRawNode(make([]byte, 1<<20)) // never stored, so it cannot be read
	small, empty := merkledag.NewRawNode([]byte("small")), merkledag.NewRawNode(nil)
	file := parentOf(t, "file", leaf, leaf, leaf)
	folder := parentOf(t, "folder", file, file)
	partial := parentOf(t, "partial", parentOf(t, "absent", leaf, leaf, leaf))
	unsized := parentOf(t, "unsized")
	testkit.Must(t, unsized.AddRawLink("", &ipld.Link{Cid: small.Cid()}))
	testkit.Must(t,
		node.DAG.AddMany(t.Context(), []ipld.Node{small, empty, file, folder, partial, unsized}))
	for name, c := range map[string]struct {
		root ipld.Node
		mode clusterapi.PinMode
		want uint64
	}{
		"one block":              {small, clusterapi.PinModeRecursive, own(small)},
		"empty, but known":       {empty, clusterapi.PinModeRecursive, 1},
		"repeated parts":         {folder, clusterapi.PinModeRecursive, own(folder, file, leaf)},
		"direct":                 {folder, clusterapi.PinModeDirect, own(folder)},
		"a link without a size":  {unsized, clusterapi.PinModeRecursive, own(unsized, small)},
		"an absent root":         {leaf, clusterapi.PinModeRecursive, 0},
		"an absent large branch": {partial, clusterapi.PinModeRecursive, 0},
	} {
		if got, err := pins.EstimateSize(t.Context(), pinOf(c.root, c.mode)); got != c.want ||
			err != nil {
			t.Errorf("%s: got %d, %v, want %d", name, got, err, c.want)
		}
	}
}
