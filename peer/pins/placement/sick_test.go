package placement

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

// A holder that stays sick gets a replacement, but keeps its copy unless it is drained.
func TestSickHolderKeepsItsCopy(t *testing.T) {
	for draining, want := range map[bool][]peer.ID{false: {"a", "b", "c"}, true: {"b", "c"}} {
		cluster := Cluster{Members: []Member{{ID: "a", Presence: Lost, Sick: true, Draining: draining},
			{ID: "b", FreeSpace: 100}, {ID: "c", FreeSpace: 100}}}
		pin := Pin{Min: 2, Max: 2, Size: 1, Holders: []peer.ID{"a", "b"}}
		for range 2 {
			pin.Holders = Next(pin, cluster).Apply(pin.Holders)
		}
		if !slices.Equal(pin.Holders, want) {
			t.Errorf("draining %t: the holders are %q, want %q", draining, pin.Holders, want)
		}
	}
}
