package mover

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/placement"
)

const (
	// maxUntold bounds the transfers that a slow caller of Rebalance has not received yet.
	maxUntold = 1 << 16
	// tellInterval is the longest pause of Rebalance between two steps.
	tellInterval = 100 * time.Millisecond
)

var (
	errSlowCaller = errors.New("the client reads the transfers too slowly; call again to continue")
	errDeposed    = httperr.With(http.StatusServiceUnavailable,
		errors.New("the leader has changed; call again to continue"))
)

// listener is a call of Rebalance.
type listener struct {
	untold []api.Move
	done   bool
}

// Rebalance levels the disks now, without a limit on the rate and even if balancing is off. If they
// are within the band already, it levels the bytes that the pinset lists. It calls each after every
// transfer, even a failed one. With dry it only lists the transfers. It ends when leads is false.
func (m *Mover) Rebalance(ctx context.Context, leads func() bool, dry bool,
	each func(api.Move) error) error {
	ctx = consensus.AsOperator(ctx)
	s, err := m.lookOnRequest(ctx)
	if err != nil {
		return err
	}
	if dry {
		return m.listTransfers(ctx, s, each)
	}
	l := m.listen()
	defer m.ignore(l)
	for leads() {
		pause, err := m.Step(ctx)
		if err != nil {
			return err
		}
		told, done := m.takeUntold(l)
		if len(told) >= maxUntold {
			return errSlowCaller
		}
		for _, transfer := range told {
			if err := each(transfer); err != nil {
				return err
			}
		}
		if done || !syncs.Sleep(ctx, min(pause, tellInterval)) {
			return ctx.Err()
		}
	}
	return errDeposed
}

// lookOnRequest returns the situation for a rebalance, or why there can be none.
func (m *Mover) lookOnRequest(ctx context.Context) (Situation, error) {
	if err := m.world.Barrier(ctx); err != nil {
		return Situation{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s, err := m.look(ctx)
	if err != nil {
		return Situation{}, err
	}
	s.Band = placement.Band
	s.Urgent = true
	return s, nil
}

// listTransfers calls each with the transfers that a rebalance would begin with.
func (m *Mover) listTransfers(ctx context.Context, s Situation, each func(api.Move) error) error {
	p := planner{world: m.world, weighAll: true, stuck: stuckPins(ctx, m.world, s)}
	p.begin(stageCopies, s, survey{})
	found, err := takeSurvey(ctx, p.fresh(), s, func(move) error { return nil })
	if err != nil {
		return err
	}
	next := stageListed
	if s.Uneven() || !found.sumsHold(s) {
		next = stageSpread
	}
	p.begin(next, s, found)
	_, err = takeSurvey(ctx, p.fresh(), s, func(mv move) error {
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

// listen starts over with a new listener.
func (m *Mover) listen() *listener {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := new(listener)
	m.listeners[l] = true
	m.round = nil
	m.schedule.restart(m.world.Now())
	return l
}

func (m *Mover) ignore(l *listener) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.listeners, l)
	if len(m.listeners) == 0 && m.schedule.stage != stageCopies { // it may be for the request only
		m.round = nil
		m.schedule.restart(m.world.Now())
	}
}

func (m *Mover) takeUntold(l *listener) (told []api.Move, done bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	told, l.untold = l.untold, nil
	return told, l.done
}

// tell passes an ended move to the listeners.
func (m *Mover) tell(mv *move, failure error) {
	for l := range m.listeners {
		if len(l.untold) < maxUntold {
			l.untold = append(l.untold, mv.transfers(failure)...)
		}
	}
}
