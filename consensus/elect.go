package consensus

import (
	"cmp"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
)

// Upstream: raft's runFollower detects a missing leader only by a random timeout of one to two
// Heartbeats, and there is no call to start an election. The peers usually know sooner: they have
// just started, or the connection to the leader broke because its process died. This file uses that
// knowledge.
//
// Once a majority is connected, the voters campaign one by one, in the order of their
// IDs, electionStep apart. The first one with all committed entries wins, so votes are not split.
//
// To make a follower campaign, this peer briefly shortens its heartbeat timeout to the leader's
// lease, half a Heartbeat. raft's ReloadConfig then fires the timer immediately. A shorter timeout
// could elect a second leader alongside the old one. A permanently short timeout would cause
// needless elections on slow machines.
//
// A live leader is safe: a peer in contact with it neither campaigns nor votes for others.

const (
	// electionStep is the delay between the campaigns of two successive voters. It is long enough for
	// an election on a fast network, and short compared with Heartbeat.
	electionStep = 40 * time.Millisecond
	// electionTick is the polling interval while no leader is reachable.
	electionTick = 10 * time.Millisecond
)

// speedUpElections makes this peer campaign early while no leader is reachable. It runs until the
// consensus closes.
func (c *Consensus) speedUpElections() {
	bundle := &network.NotifyBundle{
		ConnectedF:    func(network.Network, network.Conn) { syncs.Notify(c.electNow) },
		DisconnectedF: func(network.Network, network.Conn) { syncs.Notify(c.electNow) },
	}
	c.host.Network().Notify(bundle)
	defer c.host.Network().StopNotify(bundle)
	eager := false
	var turn campaign
	for {
		leader, changed := c.leaders.refresh()
		settled := leader != "" && c.isReachable(leader)
		if eager {
			eager = false // raft has acted on the shortened heartbeat timeout, so restore it
			c.setEager(false)
		}
		var tick <-chan time.Time
		if settled || !c.isVoter() {
			turn = campaign{}
		} else {
			if turn.due(c, leader) {
				// Shortening the heartbeat timeout makes a raft follower campaign immediately.
				eager = true
				c.setEager(true)
			}
			tick = time.After(electionTick)
		}
		select {
		case <-changed:
		case <-c.electNow:
		case <-tick:
		case <-c.closing:
			return
		}
	}
}

// campaign tracks this peer's turn to start an election.
type campaign struct {
	since   time.Time // since when a majority of voters is reachable; zero: it is not
	lastRun time.Time // when this peer last campaigned
	term    uint64    // this peer's term when it last campaigned
}

// due reports whether it is this peer's turn to campaign, for the first time or again after a
// failed election. If raft still names a leader, that leader must have been unreachable and silent
// for half a Heartbeat.
func (g *campaign) due(c *Consensus, leader peer.ID) bool {
	now := time.Now()
	rank, quorum := c.electionRank(leader)
	if !quorum {
		*g = campaign{}
		return false
	}
	if g.since.IsZero() {
		g.since = now
	}
	start := g.since
	lease := c.opts.Heartbeat / 2
	if leader != "" {
		start = start.Add(lease)
	}
	if silence := c.raft.LastContact().Add(lease); start.Before(silence) {
		start = silence
	}
	// Wait one Heartbeat between campaigns. Skip the wait if this peer's term has jumped since the
	// last campaign, which happens when that campaign was below a voter's floor.
	failed := now.Sub(g.lastRun) < c.opts.Heartbeat && c.raft.CurrentTerm() < g.term+termStep/2
	if failed || c.raft.State() != raft.Follower ||
		now.Before(start.Add(time.Duration(rank)*electionStep)) {
		return false
	}
	g.lastRun = now
	g.term = c.raft.CurrentTerm()
	return true
}

// setEager shortens or restores raft's timeouts. Shorter ones take effect immediately.
func (c *Consensus) setEager(eager bool) {
	conf := c.raft.ReloadableConfig()
	conf.HeartbeatTimeout = c.opts.Heartbeat
	if eager {
		conf.HeartbeatTimeout = c.opts.Heartbeat / 2
	}
	conf.ElectionTimeout = conf.HeartbeatTimeout
	if err := c.raft.ReloadConfig(conf); err != nil {
		c.log.Error("could not change raft's timeouts", "error", err)
	}
}

func (c *Consensus) isVoter() bool {
	return slices.ContainsFunc(c.servers(), func(s raft.Server) bool {
		return s.Suffrage == raft.Voter && string(s.ID) == c.id.String()
	})
}

// electionRank returns how many reachable voters have a lower ID than this peer, and whether a
// majority of the voters is reachable. The given leader does not count as reachable.
func (c *Consensus) electionRank(leader peer.ID) (rank int, quorum bool) {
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
func (c *Consensus) isReachable(id peer.ID) bool {
	if id == c.id {
		return true
	}
	if c.host.Network().Connectedness(id) != network.Connected {
		return false
	}
	known, err := c.host.Peerstore().SupportsProtocols(id, raftProtocol)
	return err == nil && len(known) > 0
}
