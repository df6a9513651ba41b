package rpc

import (
	"context"
	"errors"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	pin "github.com/ipfs/boxo/pinning/pinner"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/test/testkit"
)

// laggingPinset is the pinset on a peer that has not applied the latest change.
type laggingPinset struct {
	*mapPinset
	applied  *mapPinset
	barriers int
}

func (s *laggingPinset) State(ctx context.Context) (state.ReadOnly, error) {
	if consensus.IsStale(ctx) {
		return s.applied.State(ctx)
	}
	s.barriers++
	return s.mapPinset.State(ctx)
}

// An unpin asks the leader only before a refusal, and its result never rests on an outdated state.
func TestCostOfAnUnpin(t *testing.T) {
	c := branch(t, "one").Cid()
	pinsetWith := func(mode pin.Mode) *mapPinset {
		s := newMapPinset(nil)
		if name, _ := pin.ModeToString(mode); mode != pin.NotPinned {
			_, err := s.PinAndCommit(t.Context(), c, clusterapi.PinModeFromString(name), "", true)
			testkit.Must(t, err)
		}
		return s
	}
	for name, row := range map[string]struct {
		applied, current pin.Mode
		recursive        bool
		removes, asks    bool
	}{
		"up to date":          {pin.Recursive, pin.Recursive, true, true, false},
		"just pinned":         {pin.NotPinned, pin.Recursive, true, true, true},
		"just unpinned":       {pin.Recursive, pin.NotPinned, true, false, true},
		"just made recursive": {pin.Direct, pin.Recursive, false, false, true},
		"just made direct":    {pin.Recursive, pin.Direct, false, true, true},
	} {
		s := &laggingPinset{mapPinset: pinsetWith(row.current), applied: pinsetWith(row.applied)}
		err := newClusterPinner(s, nil).Unpin(t.Context(), c, row.recursive)
		_, stays := s.pins[c]
		if (err == nil) != row.removes || stays != (!row.removes && row.current != pin.NotPinned) ||
			errors.Is(err, pin.ErrNotPinned) != (row.current == pin.NotPinned) {
			t.Errorf("%s: got %v; the pin stays: %t", name, err, stays)
		}
		if asks := s.barriers > 0; asks != row.asks {
			t.Errorf("%s: %d barriers", name, s.barriers)
		}
	}
}
