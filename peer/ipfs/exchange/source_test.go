package exchange

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/test/testkit/sim"
)

// A source finds a block on any member, does not ask the wider network, and counts the members
// without the block.
func TestSource(t *testing.T) {
	nodes := newCluster(t, 3)
	list := makeBlocks(2, 1000)
	nodes[2].put(t, list[0])
	nodes[0].bitswap.add(list[1])
	source := nodes[0].NewSource()
	for range 2 { // the second time it knows the right member
		block, _, err := source.Get(t.Context(), list[0].Cid())
		if err != nil || block == nil || string(block.RawData()) != string(list[0].RawData()) {
			t.Fatalf("got %v, %v", block, err)
		}
	}
	block, absent, err := source.Get(t.Context(), list[1].Cid())
	if block != nil || absent != 2 || err != nil {
		t.Errorf("of what only the wider network has: %v, absent from %d, %v", block, absent, err)
	}
	if n := nodes[0].bitswap.count(); n != 0 {
		t.Errorf("the wider network was asked for %d blocks", n)
	}
}

// A hanging member does not block others, and does not count as a member without the block.
func TestSourceBesideAMemberThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newSimulatedFake(t, sim.NewTestNetwork(t), hang)
		began := time.Now()
		block, absent, err := n.NewSource().Get(t.Context(), makeBlocks(1, 10)[0].Cid())
		if block != nil || absent != 0 || err != nil {
			t.Errorf("got %v, absent from %d, %v", block, absent, err)
		}
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("it took %s", took)
		}
	})
}
