package consensus

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	autopilot "github.com/hashicorp/raft-autopilot"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/loops"
)

// passTimeout bounds the reads, commits and calls to Options.CheckGone in one pass of the
// autopilot.
const passTimeout = 5 * time.Second

// succession lets a new member replace a dead one that is gone for good. It is raft-autopilot's
// promoter on the leader, together with promoter.go. It decides again every few seconds from the
// current state, so a leader that dies in between leaves nothing unfinished.
//
// A new member is the heir of an old member in the same slot, or of a silent one that it has
// replaced: the same machine came back with an empty disk. It catches up without a vote, and waits
// while the old member has one. The old member is removed when three conditions hold: the heir has
// been stable for Stabilization, the old member has been silent for as long, and its data or its
// machine is certainly gone. The heir gets its vote in the next pass.
//
// This order never needs more peers than the reverse. Before the removal, with one of three voters
// dead, a majority needs both survivors. After it, a majority needs the same two. Once the heir
// votes, any two of three will do. If the new member voted first, there would be four voters, one
// of them dead. All three others would have to be up, including the new one, which is the least
// proven. If it lost its disk too, there would never be a majority again.
//
// Removing the dead member is harmless only because that member cannot return. A member that merely
// does not respond stays, and its heir waits until a spare has taken its vote. Without a majority
// there is no leader and no succession: see Recover.
type succession struct {
	autopilot.StablePromoter
	d *autopilotDelegate

	// goneResults caches the results of Options.CheckGone. Only autopilot's goroutine uses it.
	goneResults map[peer.ID]goneResult
	// loop is set while autopilot runs. Each of its rounds lasts from one choice of voters to the
	// next, so it also hangs if autopilot does.
	loop *loops.Loop

	mu      sync.Mutex
	waiting map[peer.ID]string // why each new member is still waiting for its slot's vote
}

// goneResult is the cached result of Options.CheckGone for a member's record.
type goneResult struct {
	record string
	at     time.Time
	err    error
}

var _ autopilot.Promoter = (*succession)(nil)

// replaced reports whether the silent member old has come back as the member fresh, with a new ID
// and without its data. Only a new member qualifies, because two established members may have
// similar records.
func (s *succession) replaced(all []candidate, old, fresh candidate) bool {
	if old.silence == 0 || fresh.silence > 0 || !fresh.isNew() {
		return false
	}
	var others []pinset.MemberRecord
	for _, m := range all {
		if m.silence < s.d.opts.Stabilization/3 && m.id != old.id && m.id != fresh.id {
			others = append(others, m.record)
		}
	}
	return s.d.opts.Replaced(old.record, fresh.record, others)
}

// inherits reports whether the member fresh is the heir of the member old: both have the same
// slot, or fresh has replaced old.
func (s *succession) inherits(all []candidate, old, fresh candidate) bool {
	return old.id != fresh.id &&
		(old.Slot != "" && old.Slot == fresh.Slot || s.replaced(all, old, fresh))
}

// hasReplaced reports whether the new member fresh has replaced a silent member that is not removed
// yet.
func (s *succession) hasReplaced(all []candidate, fresh candidate) bool {
	return slices.ContainsFunc(all, func(old candidate) bool { return s.replaced(all, old, fresh) })
}

// mustWait reports whether a member must not get a vote yet. The heir of a voter waits. A member
// that has replaced a spare waits too, until that spare is removed: with a vote it would no longer
// be recognized as the replacement. That second wait is skipped with fewer than minVoters voters,
// since the removal might never come.
func (s *succession) mustWait(all []candidate, fresh candidate) bool {
	if fresh.voter {
		return false
	}
	votes := 0
	for _, old := range all {
		if !old.voter {
			continue
		}
		if s.inherits(all, old, fresh) {
			return true
		}
		votes++
	}
	return votes >= minVoters && s.hasReplaced(all, fresh)
}

// FilterFailedServerRemovals implements autopilot.Promoter. The parameter failed lists the members
// to remove because they were unreachable for too long. The method adds the members that are gone
// for good and have a stable heir. Autopilot still makes sure that enough voters remain.
func (s *succession) FilterFailedServerRemovals(conf *autopilot.Config, state *autopilot.State,
	failed *autopilot.FailedServers) *autopilot.FailedServers {
	ctx, cancel := context.WithTimeout(s.d.life.ctx, passTimeout)
	defer cancel()
	now := time.Now()
	goneResults := make(map[peer.ID]goneResult)
	waiting := make(map[peer.ID]string)
	all, err := s.candidates(ctx, state)
	if err != nil {
		// Return autopilot's list unchanged. CalculatePromotionsAndDemotions also calls candidates, and
		// logs the error.
		return failed
	}
	for _, old := range all {
		heirs := slices.DeleteFunc(slices.Clone(all), func(c candidate) bool {
			return !s.inherits(all, old, c) ||
				!c.server.Health.IsStable(now, conf.ServerStabilizationTime)
		})
		if len(heirs) == 0 {
			continue
		}
		why := "answers"
		if old.silence > s.d.opts.Stabilization {
			err := s.checkGone(ctx, all, old, heirs, goneResults)
			if err == nil {
				failed = withGone(failed, old)
				continue
			}
			why = "does not answer but may come back: " + err.Error()
		}
		for _, heir := range heirs {
			if old.voter && heir.isNew() && !heir.Edge && old.Slot != "" {
				waiting[heir.id] = fmt.Sprintf("the vote of slot %s belongs to %s, which %s", old.Slot,
					old.id, why)
			}
		}
	}
	s.goneResults = goneResults
	s.setWaiting(waiting)
	return failed
}

// checkGone returns nil if the silent member old can never come back, and otherwise an error that
// explains the doubt. It stores any result of Options.CheckGone in goneResults.
func (s *succession) checkGone(ctx context.Context, all []candidate, old candidate,
	heirs []candidate, goneResults map[peer.ID]goneResult) error {
	if slices.ContainsFunc(heirs, func(c candidate) bool { return s.replaced(all, old, c) }) {
		return nil
	}
	goneResults[old.id] = s.checkGoneCached(ctx, old)
	return goneResults[old.id].err
}

// checkGoneCached returns the result of Options.CheckGone for a silent member. While the member's
// record is unchanged, it caches a nil result indefinitely, and an error for the duration of
// Options.Stabilization.
func (s *succession) checkGoneCached(ctx context.Context, c candidate) goneResult {
	last, cached := s.goneResults[c.id]
	if cached && last.record == string(c.record.Record) &&
		(last.err == nil || time.Since(last.at) < s.d.opts.Stabilization) {
		return last
	}
	err := s.d.opts.CheckGone(ctx, c.record)
	return goneResult{string(c.record.Record), time.Now(), err}
}

// withGone adds a member whose machine is gone to the members to remove.
func withGone(failed *autopilot.FailedServers, c candidate) *autopilot.FailedServers {
	gone := c.server.Server
	// NodeLeft tells RemoveFailedServer that the member is gone for good.
	gone.NodeStatus = autopilot.NodeLeft
	list := &failed.FailedNonVoters
	if c.voter {
		list = &failed.FailedVoters
	}
	*list = slices.DeleteFunc(*list, func(s *autopilot.Server) bool { return s.ID == gone.ID })
	*list = append(*list, &gone)
	return failed
}

// setWaiting stores the waiting members and logs each new reason once.
func (s *succession) setWaiting(waiting map[peer.ID]string) {
	s.mu.Lock()
	before := s.waiting
	s.waiting = waiting
	s.mu.Unlock()
	for id, why := range waiting {
		if before[id] != why {
			s.d.opts.Logger.Warn("a new member waits for a vote", "peer", id, "reason", why)
		}
	}
}

// waitingMembers returns the members that wait for a vote, with the reasons.
func (s *succession) waitingMembers() map[peer.ID]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.waiting
}
