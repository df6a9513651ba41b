package consensus

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/voters"
)

// lostAfter, multiplied by Stabilization, is how long a voter must be silent before a spare
// replaces it. That is longer than a restart takes.
const lostAfter = 3

// CalculatePromotionsAndDemotions implements autopilot.Promoter. It returns the promotions and the
// demotion that package voters chooses.
func (s *succession) CalculatePromotionsAndDemotions(conf *autopilot.Config,
	state *autopilot.State) autopilot.RaftChanges {
	ctx, cancel := context.WithTimeout(s.d.life.ctx, passTimeout)
	defer cancel()
	step, err := s.nextStep(ctx, conf, state)
	s.loop.Fail(err)
	s.loop.End()
	s.loop.Begin()
	if err != nil {
		if leader, _ := s.d.leaders.refresh(); leader == s.d.id && !s.d.life.isClosing() {
			s.d.opts.Logger.Warn("cannot choose the voters; retrying", "error", err)
		}
		return autopilot.RaftChanges{}
	}
	var changes autopilot.RaftChanges
	for _, id := range step.Promote {
		changes.Promotions = append(changes.Promotions, raft.ServerID(id.String()))
	}
	if step.Demote != "" {
		changes.Demotions = []raft.ServerID{raft.ServerID(step.Demote.String())}
	}
	if len(step.Successors) > 0 {
		s.d.leadership.handOverVote(step.Successors)
	}
	return changes
}

// handOverVote transfers the leadership to one of the successors, so that this peer can be demoted.
// Autopilot could make the transfer, but it would call raft without the precautions in transfer.go.
func (l *Leadership) handOverVote(successors []peer.ID) {
	// Skip voters with a full disk, because they would hand the leadership back.
	err := l.transfer(func(id peer.ID) bool {
		return slices.Contains(successors, id) && l.canLead(id)
	})
	if voterFailed(err) {
		l.opts.Logger.Warn("handover before giving up the vote failed", "error", err)
	}
}

// nextStep chooses which members get a vote next, or which one loses its vote. It marks as spares
// the demoted member, and the stable new members that are not needed as voters.
func (s *succession) nextStep(ctx context.Context, conf *autopilot.Config,
	state *autopilot.State) (voters.Step, error) {
	all, err := s.candidates(ctx, state)
	if err != nil {
		return voters.Step{}, err
	}
	draining, err := s.d.draining(ctx)
	if err != nil {
		return voters.Step{}, fmt.Errorf("read which members are draining: %w", err)
	}
	var members []voters.Member
	slots := make(map[string]bool) // slots with a stable member that has no vote
	for _, m := range all {
		member := voters.Member{ID: m.id, Zone: m.Zone, Voter: m.voter, Leader: m.id == s.d.id,
			Draining: slices.Contains(draining, m.id), Ineligible: m.Edge || m.Removed || s.mustWait(all, m),
			Health: s.health(m, conf.ServerStabilizationTime)}
		// Autopilot decides how long a non-voter must be healthy. It waives that time just after an
		// election, so that the new leader can replace missing voters immediately.
		if !m.voter {
			member.Health = s.health(m, state.ServerStabilizationTime(conf))
		}
		if m.Slot != "" && !m.voter && !member.Ineligible && member.Health == voters.Stable {
			member.Ineligible = slots[m.Slot] // only one member of a slot may get a vote
			slots[m.Slot] = true
		}
		members = append(members, member)
	}
	step := voters.Next(members, maxVoters(all))
	return step, s.d.markSpares(ctx, s.newSpares(all, step))
}

// newSpares returns the members that become spares through the given change of voters: those that
// lose their vote, and stable new ones that neither get a vote nor wait for one.
func (s *succession) newSpares(all []candidate, step voters.Step) (ids []peer.ID) {
	for _, m := range all {
		passedOver := m.isNew() && !slices.Contains(step.Promote, m.id) && !s.mustWait(all, m) &&
			!s.hasReplaced(all, m) && s.health(m, s.d.opts.Stabilization) == voters.Stable
		if passedOver || m.id == step.Demote && !m.spare {
			ids = append(ids, m.id)
		}
	}
	return ids
}

// health returns a member's condition. A member is stable once it has been healthy for stableAfter.
// Autopilot's own check is not enough, because it reports a silent member as healthy until that
// member's log lags behind.
func (s *succession) health(c candidate, stableAfter time.Duration) voters.Health {
	switch {
	case c.silence > lostAfter*s.d.opts.Stabilization:
		return voters.Lost
	case c.silence > 0:
		return voters.Silent
	case c.server.Health.IsStable(time.Now(), stableAfter) &&
		time.Since(s.d.returnedAt(c.server.Server.ID)) >= stableAfter:
		return voters.Stable
	}
	return voters.Responsive
}
