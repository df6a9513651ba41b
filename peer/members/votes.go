package members

import (
	"context"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// ProfileOf returns the fields of a peer's record that determine whether the peer may be a voter.
func ProfileOf(r pinset.MemberRecord) consensus.Profile {
	m, err := decodeMember(r)
	if err != nil {
		return consensus.Profile{}
	}
	if m.Removed {
		return consensus.Profile{Removed: true}
	}
	return consensus.Profile{Slot: m.Slot, Zone: m.Tags["zone"], Edge: m.Edge, MaxVoters: m.Voters}
}

// DrainingMembers returns the members that give up their pins, from this peer's applied state.
func DrainingMembers(ctx context.Context, state *consensus.Consensus) ([]peer.ID, error) {
	all, err := departuresIn(state).All(consensus.WithStale(ctx))
	if err != nil {
		return nil, err
	}
	var ids []peer.ID
	for _, r := range all {
		id, err := peer.Decode(r.ID)
		if err != nil {
			return nil, fmt.Errorf("decode peer ID %q: %w", r.ID, err)
		}
		ids = append(ids, id)
	}
	return ids, nil
}
