package consensus

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
)

// Profile is the part of a member's record that determines whether it may vote.
type Profile struct {
	// Slot is the member's place in the cluster, which a replacement takes over; empty: none. Only one
	// member of each slot votes, see succession.
	Slot string
	Zone string
	Edge bool // the member is an edge, and never votes
	// Removed marks a member that is about to be removed. The other fields of its Profile are then
	// unknown.
	Removed bool
	// MaxVoters is the member's configured limit of voters; 0: none, as in releases before 0.4. The
	// highest limit among the members applies, so every leader decides alike.
	MaxVoters int
}

// candidate is a member that the leader may promote to a voter, or demote.
type candidate struct {
	Profile
	id      peer.ID
	server  *autopilot.ServerState
	record  pinset.MemberRecord // empty if the state has no record of the member
	voter   bool
	spare   bool
	silence time.Duration
}

// isNew reports whether the member is neither a voter nor marked as a spare.
func (c candidate) isNew() bool { return !c.voter && !c.spare }

// candidates returns the members, according to raft's latest configuration.
func (s *succession) candidates(ctx context.Context, state *autopilot.State) ([]candidate, error) {
	c := s.d.config
	if state == nil {
		return nil, nil // autopilot has just started, and has no state yet
	}
	records, err := c.recordsByID(ctx)
	if err != nil {
		return nil, err
	}
	spares, err := c.markedSpares(ctx)
	if err != nil {
		return nil, err
	}
	var all []candidate
	for _, member := range c.servers() {
		id, err := c.peerOf(member.ID)
		if err != nil {
			return nil, fmt.Errorf("decode peer ID %q: %w", member.ID, err)
		}
		m := candidate{id: id, server: state.Servers[member.ID], voter: member.Suffrage == raft.Voter,
			spare: slices.Contains(spares, id), silence: s.d.silence(member.ID)}
		if record, recorded := records[id]; recorded {
			m.record = record
			m.Profile = c.opts.Profile(record)
		}
		// Skip a member that has just joined, and that autopilot does not know yet.
		if m.server != nil {
			all = append(all, m)
		}
	}
	return all, nil
}

// recordsByID returns the records of the peers, from this peer's applied state.
func (c *RaftConfig) recordsByID(ctx context.Context) (map[peer.ID]pinset.MemberRecord, error) {
	all, err := c.machine.Members(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the records of the members: %w", err)
	}
	byID := make(map[peer.ID]pinset.MemberRecord, len(all))
	for _, record := range all {
		byID[record.ID] = record
	}
	return byID, nil
}

// maxVoters returns the highest MaxVoters among the members, or 0 if a member sets no limit.
func maxVoters(all []candidate) (limit int) {
	for _, m := range all {
		if m.record.ID == "" || m.Removed {
			continue
		}
		if m.MaxVoters == 0 {
			return 0
		}
		limit = max(limit, m.MaxVoters)
	}
	return limit
}
