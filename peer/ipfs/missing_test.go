package ipfs

import (
	"bytes"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/testkit"
)

func TestMissingBytes(t *testing.T) {
	node := newNode(t)
	k, pins := newMaintainer(t, node)
	ctx := t.Context()
	leaf := func(b byte) ipld.Node { return merkledag.NewRawNode(bytes.Repeat([]byte{b}, 1<<20)) }
	own := func(n ipld.Node) uint64 { return uint64(len(n.RawData())) }
	held, garbage, absent := leaf(1), leaf(2), leaf(3)
	file := parentOf(t, "file", held, held, held)
	first, second := parentOf(t, "1", file, absent), parentOf(t, "2", file, absent, garbage)
	testkit.Must(t, node.DAG.AddMany(ctx, []ipld.Node{held, garbage, file, first, second}))
	testkit.Must(t, pins.PinLocally(ctx, pinOf(file, clusterapi.PinModeRecursive)))
	k.Release(absent.Cid(), large)
	updateGarbageNow(t, k, true)
	for name, c := range map[string]struct {
		roots []ipld.Node
		want  uint64
		known bool
	}{
		"a pin":             {[]ipld.Node{file}, 0, true},
		"a part of it":      {[]ipld.Node{first}, own(first) + 1<<20, true},
		"garbage is absent": {[]ipld.Node{second}, own(second) + 2<<20, true},
		"shared parts":      {[]ipld.Node{first, second}, own(first) + own(second) + 2<<20, true},
		"a root is nowhere": {[]ipld.Node{first, parentOf(t, "nowhere", file)}, 0, false},
	} {
		var wanted []clusterapi.Pin
		for _, root := range c.roots {
			wanted = append(wanted, pinOf(root, clusterapi.PinModeRecursive))
		}
		if got, known, err := k.MissingBytes(ctx, wanted); got != c.want || known != c.known ||
			err != nil {
			t.Errorf("%s: got %d, %t, %v, want %d", name, got, known, err, c.want)
		}
	}
}
