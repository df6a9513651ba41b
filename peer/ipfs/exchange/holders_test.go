package exchange

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit/sim"
)

// Holders names every node with a block, and neither copies the block nor asks the wider network.
func TestHolders(t *testing.T) {
	nodes, list := newCluster(t, 3), makeBlocks(3, 10)
	nodes[0].bitswap.add(list...)
	for i, holders := range [][]*node{nil, nodes[1:], nodes[:2]} {
		var want []peer.ID
		for _, n := range holders {
			n.put(t, list[i])
			want = append(want, n.host.ID())
		}
		slices.Sort(want)
		for range 2 {
			got, err := nodes[0].Holders(t.Context(), list[i].Cid())
			if slices.Sort(got); err != nil || !slices.Equal(got, want) {
				t.Errorf("block %d: got %v, %v, want %v", i, got, err, want)
			}
		}
	}
	if n := nodes[0].bitswap.count(); n != 0 {
		t.Errorf("the wider network was asked for %d blocks", n)
	}
}

func TestHoldersBesideAMemberThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, block := newSimulatedFake(t, sim.NewTestNetwork(t), hang), makeBlocks(1, 10)[0]
		n.put(t, block)
		if got, err := n.Holders(t.Context(), block.Cid()); err != nil || len(got) != 1 {
			t.Errorf("got %v, %v, want only this node", got, err)
		}
	})
}
