package peer

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/peerstate"
)

const (
	// stateInterval is how often a peer that is not ready determines its state.
	stateInterval = 100 * time.Millisecond
	// minLeaderTimeout is the shortest wait for a leader before a peer assumes that there is no
	// majority.
	minLeaderTimeout = 5 * time.Second
)

// leaderTimeout is how long a peer waits for a leader before it assumes that there is no majority.
func leaderTimeout(o Options) time.Duration { return max(minLeaderTimeout, 5*o.Heartbeat) }

// phaseFacts are the observations that determine the phase of an open peer.
type phaseFacts struct {
	// removed is set if an operator has removed the peer, which then learns of no new credentials or
	// denials.
	removed bool
	// restored is set if the peer runs on a copied disk.
	restored bool
	// everCaughtUp is set if the peer has ever caught up with a leader on this disk, even in an
	// earlier run.
	everCaughtUp bool
	// caughtUp is set if the peer has caught up with a leader since its start.
	caughtUp bool
	// leader is set if the peer knows a leader.
	leader bool
	// leaderless is set if the peer has known no leader for at least leaderTimeout.
	leaderless bool
	// cutOff is set if the peer is leaderless because it cannot connect to the leader.
	cutOff error
}

// nextPhase returns the peer's phase, given its previous one.
func (f phaseFacts) nextPhase(before peerstate.Phase) peerstate.Phase {
	switch {
	case f.removed:
		return peerstate.Removed
	case !f.everCaughtUp && !f.leader:
		return peerstate.Joining
	case !f.everCaughtUp:
		return peerstate.CatchingUp
	case f.restored:
		return peerstate.Restored
	case f.caughtUp && f.leader:
		return peerstate.Ready
	// A peer that was in NoMajority stays there until it has caught up, because in the phase
	// CatchingUp it would stop serving content.
	case f.leaderless, before == peerstate.NoMajority:
		return peerstate.NoMajority
	case f.caughtUp:
		return peerstate.Electing
	}
	return peerstate.CatchingUp
}

// errNeverCaughtUp explains why a member refuses requests if it has never caught up with a leader
// on this disk.
var errNeverCaughtUp = fmt.Errorf("%w, and this peer has not caught up with it on this disk; most "+
	"of its peers must run and reach each other", consensus.ErrNoLeader)

// FollowState keeps Options.State up to date until ctx ends. The caller runs it alongside Serve, as
// soon as its listeners can answer. The callback enforce must activate the credentials and denials
// that this peer has applied. It is called once, after the peer has caught up and before it is
// ready.
func (p *Peer) FollowState(ctx context.Context, enforce func(context.Context) error) error {
	catchesUp := p.consensus.Ready(ctx)
	cutOffs := logging.Throttle{Logger: p.logger, FailureMessage: "cannot reach the leader; retrying",
		RecoveryMessage: "reached the leader"}
	ctx, loop := loops.Start(ctx, "follow this peer's state", loops.Quick)
	defer loop.Stop()
	// waited is the time without a leader. It counts ticks and not elapsed time, so that a suspension
	// of the process does not add to it.
	for waited := time.Duration(0); ; {
		loop.Begin()
		// Only these two events end the phase Ready. Subscribe before reading the facts.
		_, leaderChanged := p.consensus.Elected()
		removed := p.removal.Next()
		f := phaseFacts{removed: p.exclusion.Removal() != nil, restored: p.restored,
			everCaughtUp: p.consensus.Complete(), caughtUp: p.consensus.CaughtUp(),
			leader: p.consensus.HasLeader()}
		if f.leader {
			waited = 0
		}
		f.leaderless = waited >= leaderTimeout(p.opts)
		if f.leaderless {
			f.cutOff = p.members.CheckCutOff(ctx)
		}
		if f.cutOff != nil || f.leader {
			cutOffs.Record(f.cutOff)
		}
		if f.caughtUp && catchesUp != nil {
			if err := enforce(context.WithoutCancel(ctx)); err != nil {
				return fmt.Errorf("enforce the cluster's rules: %w", err)
			}
			catchesUp = nil
		}
		p.setState(f)
		var tick <-chan time.Time
		if p.opts.State.Now().Phase != peerstate.Ready {
			tick = time.After(stateInterval)
		}
		loop.End()
		select {
		case <-tick:
			waited += stateInterval
		case <-leaderChanged:
		case <-removed:
		case <-catchesUp:
		case <-ctx.Done():
			return nil
		}
	}
}

// setState publishes the state that follows from the facts.
func (p *Peer) setState(f phaseFacts) {
	before := p.opts.State.Now().Phase
	now := peerstate.State{Phase: f.nextPhase(before)}
	if f.removed || now.Phase == peerstate.Joining || now.Phase == peerstate.Restored {
		now.Reason = p.notMemberError()
	}
	if now.Phase == peerstate.Joining && now.Reason == nil && f.leaderless {
		now.Reason = errNeverCaughtUp
	}
	if f.cutOff != nil && (now.Phase == peerstate.Joining || now.Phase == peerstate.NoMajority) {
		now.Reason = fmt.Errorf("%w; %w", cmp.Or(now.Reason, consensus.ErrNoLeader), f.cutOff)
	}
	if now.Phase == peerstate.NoMajority && before == peerstate.CatchingUp {
		p.logger.Warn("found no leader; serving content by the rules that this peer last knew")
	}
	p.opts.State.Set(now)
}

// expectsNoLeader reports whether calls that need a leader should fail instead of waiting for one.
func (p *Peer) expectsNoLeader() bool {
	s := p.opts.State.Now()
	return !s.Refuses(peerstate.Rules) && s.Refuses(peerstate.Leader)
}
