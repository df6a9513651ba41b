package consensus

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// trailingEntries is how many log entries a member may lag and still count as caught up.
	trailingEntries = 500
	// minVoters is the number of voters that must remain after a dead voter is removed. Without this
	// limit, the last reachable voter of three could become a cluster of its own.
	minVoters = 3
	// statsTimeout bounds the request for one member's log position.
	statsTimeout = time.Second
	// nodeEdge is autopilot's node type for edges, which do not count toward the minimum of voters.
	nodeEdge autopilot.NodeType = "edge"
)

// autopilotDelegate gives raft-autopilot its view of the members. Only the leader runs an
// autopilot.
type autopilotDelegate struct {
	id         peer.ID
	opts       *Options
	raft       *raft.Raft
	leaders    *leaderWatch
	config     *RaftConfig
	leadership *Leadership
	methods    *methods
	life       *lifetime

	changeMember func(memberChange) error
	commit       func(context.Context, CommitOptions, ...pinset.Op) (Commit, error)
	markSpares   func(context.Context, []peer.ID) error
	draining     func(context.Context) ([]peer.ID, error)

	mu       sync.Mutex
	lastSeen map[raft.ServerID]time.Time // when a member last responded
	returned map[raft.ServerID]time.Time // when a member responded again after a long silence
	lastPoll time.Time                   // when the last poll of the members finished
	removing map[raft.ServerID]bool      // removals in progress
}

var _ autopilot.ApplicationIntegration = (*autopilotDelegate)(nil)

// superviseMembers runs the autopilot while this peer leads. It gives and takes votes, and removes
// members that stay unreachable. It runs until the consensus closes.
func (s *succession) superviseMembers() {
	d := s.d
	pilot := autopilot.New(d.raft, d,
		autopilot.WithPromoter(s),
		autopilot.WithLogger(newRaftLogger(d.opts.Logger)),
		autopilot.WithUpdateInterval(d.opts.Stabilization/10),
		autopilot.WithReconcileInterval(d.opts.Stabilization/5))
	stop := func() {
		<-pilot.Stop()
		s.loop.Stop()
		s.loop = nil
	}
	defer stop()
	for {
		leader, changed := d.leaders.refresh()
		if leader == d.id {
			d.resetLastSeen()
			if s.loop == nil && d.opts.Loops != nil {
				_, s.loop = loops.Start(d.life.ctx, "choose the voters", loops.Quick)
				s.loop.Begin()
			}
			pilot.Start(d.life.ctx)
		} else {
			stop()
			s.setWaiting(nil)
		}
		select {
		case <-changed:
		case <-d.life.closing:
			return
		}
	}
}

// resetLastSeen restarts the DeadAfter period of every member. A new leader calls it, because that
// leader has had no contact with the members yet.
func (d *autopilotDelegate) resetLastSeen() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lastSeen = make(map[raft.ServerID]time.Time)
	d.returned = make(map[raft.ServerID]time.Time)
}

// AutopilotConfig implements autopilot.ApplicationIntegration.
func (d *autopilotDelegate) AutopilotConfig() *autopilot.Config {
	return &autopilot.Config{
		// Autopilot removes the members that KnownServers or succession report as failed.
		CleanupDeadServers:      true,
		LastContactThreshold:    2 * d.opts.Heartbeat,
		MaxTrailingLogs:         trailingEntries,
		MinQuorum:               minVoters,
		ServerStabilizationTime: d.opts.Stabilization,
	}
}

// NotifyState implements autopilot.ApplicationIntegration.
func (d *autopilotDelegate) NotifyState(*autopilot.State) {}

// KnownServers implements autopilot.ApplicationIntegration. It returns every member, because
// autopilot immediately removes any that are missing. A member that was silent for longer than
// DeadAfter is reported as failed.
func (d *autopilotDelegate) KnownServers() map[raft.ServerID]*autopilot.Server {
	edges, err := d.config.edges(d.life.ctx)
	edgesKnown := err == nil // without the list of edges, no member is reported as failed
	d.mu.Lock()
	defer d.mu.Unlock()
	known := make(map[raft.ServerID]*autopilot.Server)
	for _, s := range d.config.servers() {
		last, ok := d.lastSeen[s.ID]
		if !ok {
			last = time.Now()
			d.lastSeen[s.ID] = last
		}
		status := autopilot.NodeAlive
		if grace := d.opts.DeadAfter; edgesKnown && grace > 0 && time.Since(last) > grace {
			status = autopilot.NodeFailed
		}
		kind := autopilot.NodeVoter
		if slices.ContainsFunc(edges, func(id peer.ID) bool { return id.String() == string(s.ID) }) {
			kind = nodeEdge
		}
		known[s.ID] = &autopilot.Server{
			ID: s.ID, Address: s.Address, NodeStatus: status, NodeType: kind,
			RaftVersion: int(raft.ProtocolVersionMax), IsLeader: string(s.ID) == d.id.String(),
		}
	}
	return known
}

// silence returns how long a member has been silent. It is 0 if it responded to the last poll.
func (d *autopilotDelegate) silence(id raft.ServerID) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if last, ok := d.lastSeen[id]; ok {
		return max(0, d.lastPoll.Sub(last))
	}
	return 0
}

// returnedAt returns when a member last responded again after an absence. It is zero if this leader
// has seen no absence of that member.
func (d *autopilotDelegate) returnedAt(id raft.ServerID) time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.returned[id]
}

// FetchServerStats implements autopilot.ApplicationIntegration. It polls all members in parallel
// and omits those that do not respond.
func (d *autopilotDelegate) FetchServerStats(ctx context.Context,
	servers map[raft.ServerID]*autopilot.Server) map[raft.ServerID]*autopilot.ServerStats {
	ctx, cancel := context.WithTimeout(ctx, statsTimeout)
	defer cancel()
	ids := slices.Collect(maps.Keys(servers))
	replies := syncs.Parallel(ids, func(id raft.ServerID) *autopilot.ServerStats {
		return d.statsOf(ctx, id)
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.lastPoll
	d.lastPoll = time.Now()
	stats := make(map[raft.ServerID]*autopilot.ServerStats)
	for i, id := range ids {
		if replies[i] == nil {
			continue
		}
		// Record the member's return only if it was silent for more than half of Stabilization.
		if before.Sub(d.lastSeen[id]) > d.opts.Stabilization/2 {
			d.returned[id] = d.lastPoll
		}
		stats[id] = replies[i]
		d.lastSeen[id] = d.lastPoll
	}
	return stats
}

// RemoveFailedServer implements autopilot.ApplicationIntegration. It removes the member in the
// background. If this peer has lost the leadership, the next leader decides again.
func (d *autopilotDelegate) RemoveFailedServer(s *autopilot.Server) {
	d.mu.Lock()
	busy := d.removing[s.ID]
	d.removing[s.ID] = true
	d.mu.Unlock()
	if busy {
		return
	}
	d.life.background.Go(func() {
		defer func() {
			d.mu.Lock()
			defer d.mu.Unlock()
			delete(d.removing, s.ID)
		}()
		if err := d.remove(s); err != nil {
			d.opts.Logger.Warn("could not remove a dead member; will try again", "peer", s.ID, "error", err)
		}
	})
}

// remove removes a dead member. If the member can never return, its record is deleted too.
func (d *autopilotDelegate) remove(s *autopilot.Server) error {
	if err := d.changeMember(memberChange{ID: string(s.ID), Remove: true}); err != nil {
		return fmt.Errorf("remove member %s: %w", s.ID, err)
	}
	if s.NodeStatus != autopilot.NodeLeft {
		d.opts.Logger.Warn("removed a member that was away for too long", "peer", s.ID, "grace",
			d.opts.DeadAfter)
		return nil
	}
	d.opts.Logger.Warn("removed a member that is gone for good; another one has its place", "peer",
		s.ID)
	id, err := peer.Decode(string(s.ID))
	if err != nil {
		return err
	}
	_, err = d.commit(d.life.ctx, CommitOptions{}, pinset.DelMemberOp(id),
		pinset.DelValueOp(sparePrefix+id.String()))
	if err != nil {
		// A leftover member record is harmless, so the removal still succeeds.
		d.opts.Logger.Info("could not delete the record of a removed member", "peer", id, "error", err)
	}
	return nil
}

// logPosition tells how far a member has followed the leader. Its JSON is a protocol between
// releases.
type logPosition struct {
	LastContactMs int64  `json:"last_contact_ms"`
	LastTerm      uint64 `json:"last_term"`
	LastIndex     uint64 `json:"last_index"`
}

// statsOf requests a member's log position. It returns nil if there is no response.
func (d *autopilotDelegate) statsOf(ctx context.Context, id raft.ServerID) *autopilot.ServerStats {
	member, err := d.config.peerOf(id)
	if err != nil {
		return nil
	}
	r, err := d.methods.position.Call(ctx, member, struct{}{})
	if err != nil {
		return nil
	}
	return &autopilot.ServerStats{
		LastContact: time.Duration(r.LastContactMs) * time.Millisecond, LastTerm: r.LastTerm,
		LastIndex: r.LastIndex,
	}
}

// ownPosition returns this peer's log position.
func (c *Consensus) ownPosition(context.Context, peer.ID, struct{}) (logPosition, error) {
	if !c.life.gate.Enter() {
		return logPosition{}, errStopping
	}
	defer c.life.gate.Leave()
	return logPosition{
		LastContactMs: c.Status().LastContact.Milliseconds(),
		LastTerm:      c.lastTerm(),
		LastIndex:     c.raft.LastIndex(),
	}, nil
}

// lastTerm returns the term of this peer's last entry, which may exist only in its snapshot.
// Autopilot gives no vote to a member whose last term differs from the leader's.
func (c *Consensus) lastTerm() uint64 {
	stats := c.raft.Stats()
	number := func(name string) uint64 {
		// raft's Stats always has the requested names, with numeric values.
		n, _ := strconv.ParseUint(stats[name], 10, 64)
		return n
	}
	if number("last_snapshot_index") > number("last_log_index") {
		return number("last_snapshot_term")
	}
	return number("last_log_term")
}
