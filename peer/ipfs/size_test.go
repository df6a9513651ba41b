package ipfs

import (
	"errors"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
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
