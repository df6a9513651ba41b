package mover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinset"
)

// pagesPerStep bounds the pins that one step reads, so that it soon looks at the members again.
const pagesPerStep = 32

// round is one pass over all pins that carries out their planned moves.
type round struct {
	*planner
	planSummary
	rest    []pinset.Entry // unprocessed pins of the current page
	after   clusterapi.Cid // the last pin of the current page
	scanned bool           // all moves have begun
	done    int            // number of successful moves
	policy  uint64         // the policy revision at the beginning
}

// beginRound counts the work of the stage that is due.
func (m *Mover) beginRound(ctx context.Context) error {
	if err := m.env.Barrier(ctx); err != nil {
		return err
	}
	s, err := m.currentState(ctx)
	if err != nil {
		return err
	}
	began := m.env.Now()
	p := planner{env: m.env, sizeAll: len(m.listeners) > 0, stuck: stuckPins(ctx, m.env, s)}
	if m.schedule.began.IsZero() {
		m.schedule.appliedPolicy = s.Revision
	}
	// Only a round over all pins finds outdated claims that a stricter one hides from the totals.
	p.noPins = m.schedule.appliedPolicy == s.Revision && s.Rules.Default.Min < 0 &&
		len(s.Rules.Owners) == 0 && m.env.AllEverywhere()
	p.begin(m.schedule.stage, s, m.progress.last)
	found, err := summarizePlan(ctx, p.newPass(), s, func(move) error { return nil })
	if err != nil {
		return fmt.Errorf("count the pins that need other holders: %w", err)
	}
	p.families = found.families
	m.schedule.began = began
	m.schedule.scanTime = m.env.Now().Sub(began)
	m.round = &round{planner: p.newPass(), planSummary: found, scanned: found.pins == 0,
		policy: s.Revision}
	m.noteSummary(found)
	return m.env.ForgetDeparted(ctx, slices.Collect(maps.Keys(found.listed)))
}

// beginSome begins as many moves as the window and the rate allow.
func (m *Mover) beginSome(ctx context.Context, s ClusterState) (pause time.Duration, err error) {
	rate := s.Pace.BalanceRate
	if m.round.stage == stageCopies {
		rate = s.Pace.DrainRate
	}
	if wait := m.budget.refill(rate, m.env.Now()); wait > 0 && len(m.pending.moves) == 0 {
		return wait, nil
	}
	moves, err := m.takeMoves(ctx, m.round.view(s), rate > 0)
	if err != nil {
		return 0, err
	}
	return 0, m.commitAdditions(ctx, moves)
}

// takeMoves plans the next moves of the round.
func (m *Mover) takeMoves(ctx context.Context, s ClusterState, limited bool) ([]*move, error) {
	r := m.round
	var moves []*move
	window := m.pending.window()
	for pages := 0; window.open() && m.budget.bytes >= 0; {
		if len(r.rest) == 0 {
			if pages == pagesPerStep {
				break
			}
			pages++
			if err := r.nextPage(ctx, s); err != nil || r.scanned {
				return moves, err
			}
		}
		e := r.rest[0]
		r.rest = r.rest[1:]
		if m.pending.has(e.Cid) {
			continue
		}
		mv := r.take(e, s)
		if mv.empty() {
			continue
		}
		moves = append(moves, &mv)
		window.add(&mv)
		if limited {
			m.budget.bytes -= float64(max(overhead, mv.bytesToCopy()))
		}
	}
	return moves, nil
}

func (r *round) nextPage(ctx context.Context, s ClusterState) error {
	page, err := r.page(ctx, r.after, s)
	if err != nil {
		return fmt.Errorf("find the pins that need other holders: %w", err)
	}
	r.rest = page
	r.scanned = len(page) == 0
	if len(page) > 0 {
		r.after = page[len(page)-1].Cid
	}
	return nil
}

// commitAdditions commits the new holders of moves. A pin that has changed meanwhile waits for the
// next round.
func (m *Mover) commitAdditions(ctx context.Context, moves []*move) error {
	var changed []*move
	var entries []pinset.Entry
	for _, mv := range moves {
		if len(mv.step.Add) == 0 && !mv.copiesChanged {
			m.pending.add(mv, m.env.Now())
			continue
		}
		e := mv.Entry
		if !e.Pin.IsPinEverywhere() {
			e.Pin.Allocations = mv.step.ApplyAdds(e.Pin.Allocations)
		}
		changed = append(changed, mv)
		entries = append(entries, e)
	}
	if len(entries) == 0 {
		return nil
	}
	done, err := m.env.Commit(ctx, entries)
	if err != nil {
		return fmt.Errorf("commit new holders of %d pins: %w", len(entries), err)
	}
	for i, mv := range changed {
		if done.Errs[i] != nil {
			m.noteEnd(mv, errPinChanged)
			continue
		}
		mv.Revision = done.Index
		m.pending.add(mv, m.env.Now())
	}
	return nil
}

// endRound schedules the next round.
func (m *Mover) endRound(s ClusterState) {
	r, now := m.round, m.env.Now()
	m.round = nil
	next, found := r.nextStage(s, len(m.listeners) > 0)
	switch {
	case r.done > 0 && r.stage != stageListed:
		m.schedule.restart(now)
	case r.waiting > 0: // postponed moves wait for the members' disk reports
		m.schedule.restart(now.Add(max(reportLag, pauseFactor*m.schedule.scanTime)))
	case found:
		m.schedule.stage = next
	default:
		m.schedule.backOff(now, r.blocked())
		m.schedule.appliedPolicy = r.policy
		m.noteIdle()
	}
}

// nextStage returns a later stage that may find work.
func (r *round) nextStage(s ClusterState, requested bool) (_ stage, found bool) {
	if !r.movable || !s.CanRebalance() {
		return 0, false
	}
	switch {
	case r.stage < stageSpread && (s.Uneven() || r.poorlySpread > 0 || r.offChosen > 0):
		return stageSpread, true
	case r.stage < stageLevel && s.Uneven():
		return stageLevel, true
	case r.stage < stageListed && requested && !s.Uneven() && r.sizesMatchUsage(s):
		return stageListed, true
	}
	return 0, false
}
