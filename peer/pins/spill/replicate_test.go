package spill

import (
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	block "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"
)

// The disk of the first candidate hangs while the member still replies, and the second is full.
func TestReplicatePassesOverBadCandidates(t *testing.T) {
	hanging, full, good := newDisk(1), newDisk(0), newDisk(1)
	hanging.hangs = true
	b := newSource(t, hanging, full, good)
	pin := clusterapi.PinCid(clusterapi.NewCid(block.NewBlock([]byte("successor")).Cid()))
	results := b.Replicate(t.Context(), []peer.ID{"member0", "member1", "member2"},
		[]clusterapi.Pin{pin}, 0)
	results = slices.DeleteFunc(results, func(r Replica) bool {
		return r.Member == "member1" && IsFull(r.Err)
	})
	if want := []Replica{{Member: "member2"}}; !slices.Equal(results, want) {
		t.Fatalf("got %v, want %v", results, want)
	}
	b.End()
	if settled := <-good.ended; !settled {
		t.Error("the holder's session has ended before the spill")
	}
}
