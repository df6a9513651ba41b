package placement

import (
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

func TestPinsAreHandedOnInTurn(t *testing.T) {
	held := func(by ...peer.ID) api.Pin { return api.Pin{Allocations: by} }
	pins := []api.Pin{held("full"), held("full", "a"), held("a", "b"), held("full", "a", "b"),
		held("full")}
	transfers := handOver(pins, "full", []peer.ID{"a", "b"})
	want := []peer.ID{"a", "b", "a"}
	if len(transfers) != len(want) {
		t.Fatalf("%d transfers: %v", len(transfers), transfers)
	}
	for i, m := range transfers {
		if m.to != want[i] || m.from != "full" {
			t.Errorf("transfer %d is from %s to %s", i, m.from, m.to)
		}
	}
}
