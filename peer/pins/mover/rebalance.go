package mover

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/placement"
)

const (
	// maxUnsent bounds the transfers that a slow caller of Rebalance has not received yet.
	maxUnsent = 1 << 16
	// notifyInterval is the longest pause of Rebalance between two steps.
	notifyInterval = 100 * time.Millisecond
)

var (
	errSlowCaller    = errors.New("the client reads the transfers too slowly; call again to continue")
	errLeaderChanged = httperr.With(http.StatusServiceUnavailable,
		errors.New("the leader has changed; call again to continue"))
)

// listener is a call of Rebalance.
type listener struct {
	unsent []api.Move
	done   bool
}

// Rebalance levels the disks now, without a limit on the rate and even if balancing is off. If they
// are within the tolerance already, it levels the bytes that the pinset lists. It calls each after
// every transfer, even a failed one. With dry it only lists the transfers. It ends when leads is
// false.
func (m *Mover) Rebalance(ctx context.Context, leads func() bool, dry bool,
	each func(api.Move) error) error {
	ctx = authz.AsOperator(ctx)
	s, err := m.rebalanceState(ctx)
	if err != nil {
		return err
	}
	if dry {
		return m.listTransfers(ctx, s, each)
	}
	l := m.addListener()
	defer m.removeListener(l)
	for leads() {
		pause, err := m.Step(ctx)
		if err != nil {
			return err
		}
		transfers, done := m.takeUnsent(l)
		if len(transfers) >= maxUnsent {
			return errSlowCaller
		}
		for _, transfer := range transfers {
			if err := each(transfer); err != nil {
				return err
			}
		}
		if done || !syncs.Sleep(ctx, min(pause, notifyInterval)) {
			return ctx.Err()
		}
	}
	return errLeaderChanged
}

// rebalanceState returns the cluster state for a rebalance, or why there can be none.
func (m *Mover) rebalanceState(ctx context.Context) (ClusterState, error) {
	if err := m.env.Barrier(ctx); err != nil {
		return ClusterState{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s, err := m.currentState(ctx)
	if err != nil {
		return ClusterState{}, err
	}
	s.Tolerance = placement.Tolerance
	s.IgnoreAbsent = true
	return s, nil
}

// listTransfers calls each with the transfers that a rebalance would begin with.
func (m *Mover) listTransfers(ctx context.Context, s ClusterState,
	each func(api.Move) error) error {
	p := planner{env: m.env, sizeAll: true, stuck: stuckPins(ctx, m.env, s)}
	p.begin(stageCopies, s, planSummary{})
	found, err := summarizePlan(ctx, p.newPass(), s, func(move) error { return nil })
	if err != nil {
		return err
	}
	next := stageListed
	if s.Uneven() || !found.sizesMatchUsage(s) {
		next = stageSpread
	}
	p.begin(next, s, found)
	_, err = summarizePlan(ctx, p.newPass(), s, func(mv move) error {
		for _, transfer := range mv.transfers(nil) {
			if err := each(transfer); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// transfers pairs the holders that a move drops with those that it adds.
func (mv *move) transfers(failure error) (all []api.Move) {
	for i := range min(len(mv.step.Add), len(mv.step.Drop)) {
		t := api.Move{Cid: mv.Cid.String(), Name: mv.Pin.Name, From: mv.step.Drop[i].String(),
			To: mv.step.Add[i].String()}
		if failure != nil {
			t.Error = failure.Error()
		}
		all = append(all, t)
	}
	return all
}

// addListener registers a call of Rebalance, and restarts the rounds.
func (m *Mover) addListener() *listener {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := new(listener)
	m.listeners[l] = true
	m.round = nil
	m.schedule.restart(m.env.Now())
	return l
}

func (m *Mover) removeListener(l *listener) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.listeners, l)
	if len(m.listeners) == 0 && m.schedule.stage != stageCopies { // the stage may be request-only
		m.round = nil
		m.schedule.restart(m.env.Now())
	}
}

func (m *Mover) takeUnsent(l *listener) (transfers []api.Move, done bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	transfers, l.unsent = l.unsent, nil
	return transfers, l.done
}

func (m *Mover) notifyListeners(mv *move, failure error) {
	for l := range m.listeners {
		if len(l.unsent) < maxUnsent {
			l.unsent = append(l.unsent, mv.transfers(failure)...)
		}
	}
}
