package consensus

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/internal/loops"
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
// consensus closes. A send on wake reports a change of the members.
func (c *campaign) speedUpElections(ctx context.Context, wake chan struct{},
	closing <-chan struct{}) {
	bundle := &network.NotifyBundle{
		ConnectedF:    func(network.Network, network.Conn) { syncs.Notify(wake) },
		DisconnectedF: func(network.Network, network.Conn) { syncs.Notify(wake) },
	}
	c.opts.Host.Network().Notify(bundle)
	defer c.opts.Host.Network().StopNotify(bundle)
	_, loop := loops.Start(ctx, "speed up elections", loops.Quick)
	defer loop.Stop()
	eager := false
	for {
		loop.Begin()
		leader, changed := c.leaders.refresh()
		settled := leader != "" && c.config.isReachable(leader)
		if eager {
			eager = false // raft has acted on the shortened heartbeat timeout, so restore it
			c.shortenTimeouts(false)
		}
		var tick <-chan time.Time
		if settled || !c.config.isVoter() {
			c.reset()
		} else {
			if c.due(leader) {
				// Shortening the heartbeat timeout makes a raft follower campaign immediately.
				eager = true
				c.shortenTimeouts(true)
			}
			tick = time.After(electionTick)
		}
		loop.End()
		select {
		case <-changed:
		case <-wake:
		case <-tick:
		case <-closing:
			return
		}
	}
}

// campaign tracks this peer's turn to start an election. Only one goroutine uses it.
type campaign struct {
	opts    *Options
	raft    *raft.Raft
	leaders *leaderWatch
	config  *RaftConfig

	since   time.Time // since when a majority of voters is reachable; zero: it is not
	lastRun time.Time // when this peer last campaigned
	term    uint64    // this peer's term when it last campaigned
}

func (c *campaign) reset() { c.since, c.lastRun, c.term = time.Time{}, time.Time{}, 0 }

// due reports whether it is this peer's turn to campaign, for the first time or again after a
// failed election. If raft still names a leader, that leader must have been unreachable and silent
// for half a Heartbeat.
func (c *campaign) due(leader peer.ID) bool {
	now := time.Now()
	rank, quorum := c.config.electionRank(leader)
	if !quorum {
		c.reset()
		return false
	}
	if c.since.IsZero() {
		c.since = now
	}
	start := c.since
	lease := c.opts.Heartbeat / 2
	if leader != "" {
		start = start.Add(lease)
	}
	if silence := c.raft.LastContact().Add(lease); start.Before(silence) {
		start = silence
	}
	// Wait one Heartbeat between campaigns. Skip the wait if this peer's term has jumped since the
	// last campaign, which happens when that campaign was below a voter's floor.
	failed := now.Sub(c.lastRun) < c.opts.Heartbeat &&
		c.raft.CurrentTerm() < c.term+raftguard.TermStep/2
	if failed || c.raft.State() != raft.Follower ||
		now.Before(start.Add(time.Duration(rank)*electionStep)) {
		return false
	}
	c.lastRun = now
	c.term = c.raft.CurrentTerm()
	return true
}

// shortenTimeouts shortens or restores raft's timeouts. Shorter ones take effect immediately.
func (c *campaign) shortenTimeouts(eager bool) {
	conf := c.raft.ReloadableConfig()
	conf.HeartbeatTimeout = c.opts.Heartbeat
	if eager {
		conf.HeartbeatTimeout = c.opts.Heartbeat / 2
	}
	conf.ElectionTimeout = conf.HeartbeatTimeout
	if err := c.raft.ReloadConfig(conf); err != nil {
		c.opts.Logger.Error("could not change raft's timeouts", "error", err)
	}
}
