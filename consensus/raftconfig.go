package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/raftguard"
)

// RaftConfig lists the members and their votes. Every call reads raft's latest configuration, which
// may not be committed yet, and waits for no other peer. Any goroutine may use it.
type RaftConfig struct {
	id      peer.ID
	opts    *Options
	raft    *raft.Raft
	machine *pinset.Machine
	leaders *leaderWatch
	peerIDs sync.Map // caches the decoded peer.ID of each raft.ServerID
}

func (c *RaftConfig) servers() []raft.Server { return raftguard.Servers(c.raft) }

// peerOf decodes the ID of a server. It caches the result, because most requests list the members.
func (c *RaftConfig) peerOf(server raft.ServerID) (peer.ID, error) {
	if id, ok := c.peerIDs.Load(server); ok {
		return id.(peer.ID), nil
	}
	id, err := peer.Decode(string(server))
	if err == nil {
		c.peerIDs.Store(server, id)
	}
	return id, err
}

// IsMember reports whether a peer is a member.
func (c *RaftConfig) IsMember(id peer.ID) bool {
	return slices.ContainsFunc(c.servers(), func(s raft.Server) bool {
		member, err := c.peerOf(s.ID)
		return err == nil && member == id
	})
}

// Voters returns the members that have a vote.
func (c *RaftConfig) Voters() []peer.ID { return c.withSuffrage(raft.Voter) }

func (c *RaftConfig) isSoleVoter() bool { return slices.Equal(c.Voters(), []peer.ID{c.id}) }

func (c *RaftConfig) nonVoters() []peer.ID { return c.withSuffrage(raft.Nonvoter) }

// LastMembers returns the members in raft's latest configuration. Unlike Peers, it also works after
// the removal of this peer. It is empty if this peer has never been in a cluster.
func (c *RaftConfig) LastMembers() []peer.ID { return append(c.Voters(), c.nonVoters()...) }

func (c *RaftConfig) withSuffrage(suffrage raft.ServerSuffrage) []peer.ID {
	var ids []peer.ID
	for _, s := range c.servers() {
		if id, err := c.peerOf(s.ID); err == nil && s.Suffrage == suffrage {
			ids = append(ids, id)
		}
	}
	return ids
}

// Peers returns the members. It fails with ErrNotMember if this peer is not one of them.
func (c *RaftConfig) Peers(context.Context) ([]peer.ID, error) {
	var ids []peer.ID
	member := false
	for _, s := range c.servers() {
		id, err := c.peerOf(s.ID)
		if err != nil {
			return nil, fmt.Errorf("list members: peer ID %q: %w", s.ID, err)
		}
		member = member || id == c.id
		ids = append(ids, id)
	}
	if member && !c.opts.ReadOnly {
		return ids, nil
	}
	if err := c.leaders.checkInCluster(); errors.Is(err, ErrNotMember) {
		return nil, err
	}
	return nil, ErrNotMember
}

func (c *RaftConfig) isVoter() bool {
	return slices.ContainsFunc(c.servers(), func(s raft.Server) bool {
		return s.Suffrage == raft.Voter && string(s.ID) == c.id.String()
	})
}

// electionRank returns how many reachable voters have a lower ID than this peer, and whether a
// majority of the voters is reachable. The given leader does not count as reachable.
func (c *RaftConfig) electionRank(leader peer.ID) (rank int, quorum bool) {
	voters, reached := 0, 0
	own := c.id.String()
	for _, s := range c.servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		id, err := peer.Decode(string(s.ID))
		if err != nil || id == leader || !c.isReachable(id) {
			continue
		}
		reached++
		if cmp.Less(string(s.ID), own) {
			rank++
		}
	}
	return rank, reached > voters/2
}

// isReachable reports whether a peer is connected and takes part in raft.
func (c *RaftConfig) isReachable(id peer.ID) bool {
	if id == c.id {
		return true
	}
	if c.opts.Host.Network().Connectedness(id) != network.Connected {
		return false
	}
	known, err := c.opts.Host.Peerstore().SupportsProtocols(id, raftguard.Protocol)
	return err == nil && len(known) > 0
}
