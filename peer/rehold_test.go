package peer

import (
	"strconv"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// heldBy returns n pins with one holder.
func heldBy(t *testing.T, n int, holder peer.ID) []api.Pin {
	t.Helper()
	pins := make([]api.Pin, n)
	for i := range pins {
		root, _ := tree(t, strconv.Itoa(i))
		pins[i] = api.PinWithOpts(api.NewCid(root.Cid()), api.PinOptions{ReplicationFactorMin: 1,
			ReplicationFactorMax: 1})
		pins[i].Allocations = []peer.ID{holder}
	}
	return pins
}

// New holders of pins are committed in one step, and keep concurrent changes of the pins.
func TestRehold(t *testing.T) {
	r := startPeer(t, testOptions(t.TempDir(), freePorts(t, 1)[0]))
	r.awaitReady()
	pins := heldBy(t, 3, r.ID())
	gone := pins[2].Cid
	for _, pin := range pins[:2] {
		if err := r.API().CommitPins(consensus.AsOperator(t.Context()), pintest.Unowned(pin),
			nil); err != nil {
			t.Fatal(err)
		}
	}
	other, changed := testID(t), false
	got, index, err := r.placement.Reassign(consensus.AsOperator(t.Context()),
		[]api.Cid{pins[0].Cid, gone, pins[1].Cid},
		func(pin api.Pin) []peer.ID {
			if !changed && pin.Cid == pins[1].Cid {
				changed = true
				pin.Name = "named meanwhile"
				if err := r.API().CommitPins(consensus.AsOperator(t.Context()), pintest.Unowned(pin),
					nil); err != nil {
					t.Error(err)
				}
			}
			return []peer.ID{other}
		})
	if err != nil || len(got) != 2 || !changed {
		t.Fatalf("moved %v, %v", got, err)
	}
	for i, c := range []api.Cid{pins[0].Cid, pins[1].Cid} {
		pin, revision, err := r.API().PinRevision(consensus.AsOperator(t.Context()), c)
		if err != nil || revision != index || len(pin.Allocations) != 1 || pin.Allocations[0] != other ||
			pin.Name != []string{"", "named meanwhile"}[i] {
			t.Errorf("pin %d is %v of revision %d, %v; want revision %d", i, pin, revision, err, index)
		}
	}
}
