package reconcile

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// smallPins returns pins of one block each, and their blocks.
func smallPins(n int) (pins []clusterapi.Pin, blocks []ipld.Node) {
	for i := range n {
		block := merkledag.NewRawNode(fmt.Append(nil, "block ", i))
		blocks = append(blocks, block)
		pins = append(pins, clusterapi.PinWithOpts(clusterapi.NewCid(block.Cid()),
			clusterapi.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}))
	}
	return pins, blocks
}

// A pin whose root is fetched alone is read twice. A root that no member has must delay no others.
func TestANewPeerFetchesRootsTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		pins, blocks := smallPins(2 * manyMissing)
		g.addMember(blocks[1:])
		var reads atomic.Int64
		g.feed.afterGet = func() { reads.Add(1) }
		g.feed.replace(pins...)
		close(g.feed.ready)
		g.serve()
		for _, pin := range pins[1:] {
			g.awaitLocal(pin, clusterapi.IPFSPinStatusRecursive)
		}
		if got, most := int(reads.Load()), len(pins)*3/2; got > most {
			t.Errorf("%d pins were read %d times, want at most %d", len(pins), got, most)
		}
		g.supply(blocks[0])
		g.awaitLocal(pins[0], clusterapi.IPFSPinStatusRecursive)
	})
}

// A peer that starts with an installed snapshot compares its pins once.
func TestSnapshotBeforeTheStartNeedsOneScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		pins, blocks := smallPins(2)
		g.add(blocks...)
		g.startWithPins(pins[:1])
		g.feed.set(pins[1])
		for _, pin := range pins {
			g.awaitLocal(pin, clusterapi.IPFSPinStatusRecursive)
		}
		if further := g.scansRequested.Load(); further != 0 {
			t.Errorf("%d further scans were requested", further)
		}
	})
}

// The members query a new peer again and again, while nearly all its pins are missing.
func TestCostOfAQueryOfMissingPins(t *testing.T) {
	const budget = 68 // allocations for each pin; listing the addresses of the node takes 26 more
	g, _ := newRealRig(t)
	pins, _ := smallPins(200)
	g.feed.replace(pins...)
	close(g.feed.ready)
	all := testing.AllocsPerRun(3, func() {
		err := g.EachPending(t.Context(), StatusQuery{},
			func(clusterapi.PinInfo, pinstatus.Progress) error { return nil }, nil)
		if err != nil {
			t.Error(err)
		}
	})
	if each := all / float64(len(pins)); each > budget {
		t.Errorf("the survey allocates %.1f times for each pin, want at most %d", each, budget)
	}
}
