package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
)

// memberChange is a request to the leader to add or remove a member. Its JSON is a protocol between
// releases.
type memberChange struct {
	ID     string `json:"id"`
	Remove bool   `json:"remove,omitempty"`
}

// AddPeer makes a peer a member. It can get a vote when it has caught up and been stable for
// Stabilization. Adding a member again does nothing. AddPeer retries until ctx ends or
// CommitTimeout expires.
func (c *Consensus) AddPeer(ctx context.Context, id peer.ID) error {
	if err := c.changeMember(ctx, memberChange{ID: id.String()}); err != nil {
		return fmt.Errorf("add peer %s: %w", id, err)
	}
	return nil
}

// RmPeer removes a member, which may be this peer or the leader. Removing a peer that is not a
// member does nothing. RmPeer retries until ctx ends or CommitTimeout expires.
func (c *Consensus) RmPeer(ctx context.Context, id peer.ID) error {
	if err := c.changeMember(ctx, memberChange{ID: id.String(), Remove: true}); err != nil {
		return fmt.Errorf("remove peer %s: %w", id, err)
	}
	return nil
}

// changeMember sends a membership change to the current leader and retries until ctx ends. Adding
// and removing a member are both idempotent.
func (c *Consensus) changeMember(ctx context.Context, change memberChange) error {
	if err := authz.CheckOwner(ctx); err != nil {
		return err
	}
	if err := c.leaders.checkInCluster(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.opts.CommitTimeout)
	defer cancel()
	_, err := callLeader(ctx, c.leaders, c.methods.changeMember, change)
	return err
}

// changeMemberAsLeader changes the configuration if this peer leads. A new member votes only when
// it has caught up: see superviseMembers.
func (c *Consensus) changeMemberAsLeader(change memberChange) error {
	if !c.life.gate.Enter() {
		return errStopping
	}
	defer c.life.gate.Leave()
	id := change.ID
	if _, err := peer.Decode(id); err != nil {
		return invalid(fmt.Errorf("peer ID %q: %w", id, err))
	}
	servers := c.RaftConfig.servers()
	i := slices.IndexFunc(servers, func(s raft.Server) bool { return string(s.ID) == id })
	var err error
	switch {
	case c.raft.State() != raft.Leader:
		return errNotLeader
	case !change.Remove && i >= 0, change.Remove && i < 0:
		// The configuration already includes the change. Wait until it is committed.
		if err := c.raft.Barrier(enqueueTimeout).Error(); err != nil {
			return ErrUnknownOutcome
		}
	case !change.Remove:
		err = c.raft.AddNonvoter(raft.ServerID(id), raft.ServerAddress(id), 0, enqueueTimeout).Error()
	case len(servers) == 1:
		return invalid(errors.New("the only member cannot be removed"))
	case id == c.id.String():
		// A leader does not remove itself. It hands over the leadership, and the caller retries with the
		// next leader.
		if err := c.Leadership.transfer(anyVoter); voterFailed(err) {
			c.log.Warn("handover before removal failed", "error", err)
		}
		return errNotLeader
	default:
		err = c.raft.RemoveServer(raft.ServerID(id), 0, enqueueTimeout).Error()
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrLeadershipLost), leftLogUnchanged(err):
		return ErrUnknownOutcome
	default:
		return invalid(err)
	}
}

// Status is a snapshot of one peer's consensus state.
type Status struct {
	ID     peer.ID
	Leader peer.ID // empty when unknown
	// State is raft's name for the role: Leader, Follower, Candidate, Shutdown.
	State string
	Voter bool // this peer has a vote
	Term  uint64
	// Applied is the last applied entry that holds operations, LastIndex the last entry of this peer's
	// log.
	Applied   uint64
	LastIndex uint64
	// LastContact is the time since the leader's last message. It is 0 on the leader and negative if
	// there never was one.
	LastContact time.Duration
	// DiskHung reports that a disk has blocked this peer's raft for several heartbeats.
	DiskHung bool
	// Waiting lists the new members that cannot vote yet because another member of their slot still
	// votes, each with the reason. Only the leader sets it.
	Waiting map[peer.ID]string
}

// Status returns this peer's role and log position. It may be called even after Close.
func (c *Consensus) Status() Status {
	leader, _ := c.leaders.refresh()
	s := Status{
		ID:        c.id,
		Leader:    leader,
		State:     c.raft.State().String(),
		Voter:     c.RaftConfig.isVoter(),
		Term:      c.raft.CurrentTerm(),
		Applied:   c.Applied(),
		LastIndex: c.raft.LastIndex(),
		DiskHung:  c.disk.isHung(),
		Waiting:   c.succession.waitingMembers(),
	}
	switch last := c.raft.LastContact(); {
	case c.raft.State() == raft.Leader:
	case last.IsZero():
		s.LastContact = -1
	default:
		s.LastContact = time.Since(last)
	}
	return s
}

// Leader returns the leader that this peer knows, or "".
func (c *Consensus) Leader() peer.ID {
	leader, _ := c.leaders.refresh()
	return leader
}

// HasLeader reports whether this peer knows a leader.
func (c *Consensus) HasLeader() bool { return c.Leader() != "" }

// Leads reports whether this peer is the leader, as far as it knows.
func (c *Consensus) Leads() bool {
	leads, _ := c.Elected()
	return leads
}

// Elected is Leads, with a channel that closes when the cluster gets or loses a leader.
func (c *Consensus) Elected() (leads bool, changed <-chan struct{}) {
	leader, changed := c.leaders.refresh()
	return leader == c.id, changed
}
