// Package lead moves the leadership to a better placed voter, or to the one that an operator names.
//
// Promise: the lead moves by itself only for a clear gain that has lasted 15 seconds, and at most
// once in three minutes, unless a restart has undone the move. An operator's choice holds until the
// next election. Not promised: any influence on elections after a failure.
//
// Package topology decides which gain is clear. Start reading at [Selector.LeaderTask].
package lead

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/members/topology"
)

const (
	// checkInterval is how often the leader looks for a better one. Every member reports its links
	// within that time.
	checkInterval = 3 * time.Second
	// reportPoll is how often a command looks for new reports.
	reportPoll = 100 * time.Millisecond
	// minStreak is the number of checks in a row that must show a gain. They span 15 seconds. They
	// are counted and not timed, so that a suspension of the process adds nothing.
	minStreak = 6
	// cooldown is the shortest time between two automatic moves. A failed attempt counts too, because
	// it also delays writes.
	cooldown = 3 * time.Minute
)

// The IDs of the two replicated records.
const (
	movedID  = "moved"
	chosenID = "chosen"
)

// move records the latest automatic move, so that the next leader keeps the cooldown.
type move struct {
	At time.Time `json:"at"`
	// To and Process identify the voter that got the lead, and its run.
	To      string `json:"to"`
	Process string `json:"process"`
}

// delays reports whether the cooldown of this move applies to the next one. It does not if the next
// one only returns the lead to the same voter after its restart, while a member is cut off.
func (m move) delays(next move, gainsReach bool) bool {
	if gainsReach && next.To == m.To && next.Process != m.Process {
		return false
	}
	// A time far in the future comes from a wrong clock, and must not block moves until then.
	return next.At.Sub(m.At).Abs() < cooldown
}

// choice records the term whose leader an operator has chosen, or 0.
type choice struct {
	Term uint64 `json:"term"`
}

// Consensus is the part of [consensus.Consensus] that a Selector needs.
type Consensus interface {
	records.State
	Status() consensus.Status
}

// MoveFunc moves the lead, see [consensus.Leadership.MoveLead].
type MoveFunc func(ctx context.Context, to peer.ID) (term uint64, err error)

// Members is the part of the membership that a Selector needs.
type Members interface {
	Topology(ctx context.Context) topology.Table
	// Now returns the cluster's time.
	Now() time.Time
}

// Selector decides which voter should lead. It is safe for concurrent use.
type Selector struct {
	self      peer.ID
	consensus Consensus
	moveLead  MoveFunc
	members   Members
	moves     records.Table[move]
	choices   records.Table[choice]
	logger    *slog.Logger
}

// New returns the selector of one peer. The caller runs its LeaderTask.
func New(c Consensus, moveLead MoveFunc, members Members, logger *slog.Logger) *Selector {
	const prefix = space.Member + "/lead/"
	return &Selector{self: c.Status().ID, consensus: c, moveLead: moveLead, members: members,
		moves: records.NewTable[move](c, prefix), choices: records.NewTable[choice](c, prefix),
		logger: logger}
}

// LeaderTask returns the leader's search for a better leader. It sends and reads nothing until it
// has found one.
func (s *Selector) LeaderTask() leadertask.Task {
	var streaks map[peer.ID]int // for how many checks in a row each voter has been better
	return leadertask.Task{Name: "look for a better leader", Every: checkInterval, Paced: true,
		Begin: func() { streaks = nil },
		Do: func(ctx context.Context) (more bool, err error) {
			table := s.members.Topology(ctx)
			better, before := table.BetterLeaders(s.self), streaks
			streaks = make(map[peer.ID]int)
			for _, m := range better {
				streaks[m.ID] = before[m.ID] + 1
			}
			// Wait for the best voter, because the cooldown would keep the lead on a lesser one.
			if len(better) == 0 || streaks[better[0].ID] < minStreak {
				return false, nil
			}
			return false, s.moveIfAllowed(ctx, table, better[0])
		}}
}

// moveIfAllowed moves the lead, unless an operator has chosen this leader or the cooldown applies.
func (s *Selector) moveIfAllowed(ctx context.Context, t topology.Table, to topology.Member) error {
	if chosen, err := s.IsChosen(ctx); err != nil || chosen {
		return err
	}
	last, err := s.moves.Get(consensus.WithStale(ctx), movedID)
	if err != nil {
		return fmt.Errorf("read when the lead last moved: %w", err)
	}
	own, _ := t.Member(s.self)
	next, gainsReach := move{s.members.Now(), to.ID.String(), to.Process}, t.Reach(to) > t.Reach(own)
	if last.Value.delays(next, gainsReach) {
		return nil
	}
	last.Value = next
	err = records.Commit(ctx, s.consensus, s.moves.Set(last))
	if err != nil {
		return fmt.Errorf("record the move of the lead: %w", err)
	}
	why := "it is closer to a majority"
	if gainsReach {
		why = "it reaches more members"
	} else if to.RelievesPlaceOf(own) {
		why = "the cold place of this peer fails"
	} else if t.IsSlow(own) {
		why = "its log syncs many times faster"
	}
	s.logger.Info("moving the lead to a better placed voter", "peer", to.ID, "why", why)
	if _, err := s.moveLead(ctx, to.ID); err != nil {
		s.logger.Warn("cannot move the lead; retrying", "in", cooldown, "error", err)
	}
	return nil
}

// Choose makes a voter the leader, and suspends automatic moves until the next election.
func (s *Selector) Choose(ctx context.Context, id peer.ID) error {
	// Wait for a leader, and for the current list of members.
	if err := s.consensus.Barrier(ctx); err != nil {
		return fmt.Errorf("move the lead: %w", err)
	}
	if err := s.awaitMovable(ctx, id); err != nil {
		return err
	}
	term, err := s.moveLead(ctx, id)
	if err != nil {
		return err
	}
	authz.Describe(ctx, "move the lead to the member %s", id)
	if err := records.Commit(ctx, s.consensus, s.choices.Put(chosenID, choice{term})); err != nil {
		return fmt.Errorf("the lead has moved, but may move again; repeat the command: %w", err)
	}
	return nil
}

// awaitMovable returns nil as soon as the lead may move to a member. It refuses only after new
// reports have arrived, because those of a member that has just started are missing links.
func (s *Selector) awaitMovable(ctx context.Context, id peer.ID) error {
	ctx, cancel := context.WithTimeout(ctx, checkInterval)
	defer cancel()
	for {
		table := s.members.Topology(ctx)
		target, found := table.Member(id)
		if !found {
			return httperr.With(http.StatusNotFound, fmt.Errorf("%s is not a member", id))
		}
		err := checkMove(table, s.consensus.Status().Leader, target)
		if err == nil {
			return nil
		}
		if !syncs.Sleep(ctx, reportPoll) {
			return httperr.With(http.StatusConflict, fmt.Errorf("cannot move the lead to %s: %w", id, err))
		}
	}
}

// checkMove returns the reason to refuse an operator's move of the lead, or nil.
func checkMove(t topology.Table, from peer.ID, to topology.Member) error {
	if err := t.CheckLeader(to); err != nil {
		return fmt.Errorf("%w; choose another peer", err)
	}
	switch leader, found := t.Member(from); {
	case !found: // an election has begun
	case leader.Links == nil:
		return errors.New("the leader does not answer this peer; try again, or use another peer")
	case t.CountDisconnected(to) > t.CountDisconnected(leader):
		return errors.New("some members cannot reach it, and would lose their leader; " +
			"\"underlay status\" names them")
	}
	return nil
}

// Release ends the effect of Choose, so that the lead may move by itself again.
func (s *Selector) Release(ctx context.Context) error {
	authz.Describe(ctx, "let the lead move by itself")
	if err := records.Commit(ctx, s.consensus, s.choices.Put(chosenID, choice{})); err != nil {
		return fmt.Errorf("let the lead move by itself: %w", err)
	}
	return nil
}

// IsChosen reports whether this peer leads because an operator has chosen it.
func (s *Selector) IsChosen(ctx context.Context) (bool, error) {
	status := s.consensus.Status()
	if status.Leader != s.self {
		return false, nil
	}
	r, err := s.choices.Get(consensus.WithStale(ctx), chosenID)
	if err != nil {
		return false, fmt.Errorf("read whether an operator has chosen the leader: %w", err)
	}
	return r.Value.Term == status.Term, nil
}
