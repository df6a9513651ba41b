package mover

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/loops"
)

const (
	// maxStepPause is the longest pause after a step.
	maxStepPause = time.Second
	// reactInterval is how soon an idle leader notices a drain or a new policy.
	reactInterval = 200 * time.Millisecond
)

// Mover changes the holders of pins. Its methods may be called from any goroutine.
type Mover struct {
	env    Env
	logger *slog.Logger
	status atomic.Pointer[api.Transfers]
	totals totals

	mu          sync.Mutex            // held for a whole step
	absentSince map[peer.ID]time.Time // when each member stopped replying
	unevenSince time.Time             // when the disks became uneven; zero while they are level
	changedAt   time.Time             // balancing needs measurements from this time or later
	ledger      ledger
	schedule    schedule
	round       *round // nil between rounds
	pending     pendingMoves
	budget      tokenBucket
	progress    progress
	listeners   map[*listener]bool // calls of Rebalance
}

// New returns a mover. It holds no resources.
func New(w Env, logger *slog.Logger) *Mover {
	m := &Mover{env: w, logger: logger, listeners: make(map[*listener]bool)}
	m.reset()
	return m
}

// reset forgets everything from an earlier leadership.
func (m *Mover) reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.absentSince = make(map[peer.ID]time.Time)
	m.unevenSince = time.Time{}
	m.changedAt = m.env.Now().Add(reportLag) // an earlier leader may just have moved pins
	m.ledger = nil
	m.schedule = schedule{}
	m.round = nil
	m.pending = pendingMoves{}
	m.progress = progress{}
	m.status.Store(nil)
}

// LeaderTask returns the leader task that runs the mover while leads returns true.
func (m *Mover) LeaderTask(leads func() bool) leadertask.Task {
	return leadertask.Task{Name: "change the holders of pins", Every: reactInterval, Paced: true,
		Spaces: []string{space.Member, space.Policy}, MaxIdle: maxStepPause, Begin: m.reset,
		Limit: loops.Long,
		Do: func(ctx context.Context) (more bool, err error) {
			for leads() {
				pause, err := m.Step(ctx)
				if err != nil || pause >= maxStepPause || !loops.Of(ctx).Sleep(ctx, pause, nil) {
					return false, err
				}
			}
			return false, nil
		}}
}

// Step does the next piece of work, and returns the pause before the next step. After an error,
// a later step continues.
func (m *Mover) Step(ctx context.Context) (pause time.Duration, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.finishSome(ctx); err != nil {
		return 0, err
	}
	s, err := m.currentState(ctx)
	if err != nil {
		return 0, err
	}
	defer m.publish(s)
	now := m.env.Now()
	if m.schedule.restartOnChange(s.signature(), now) || m.schedule.restartOnPolicy(s.Revision, now,
		m.round == nil) {
		m.round = nil
	}
	if m.round == nil {
		m.schedule.restartOnFill(s.Uneven(), now)
	}
	switch {
	case m.round == nil && now.Before(m.schedule.due) && len(m.pending.moves) > 0:
		return 0, nil
	case m.round == nil && now.Before(m.schedule.due):
		return min(maxStepPause, m.schedule.due.Sub(now)), nil
	case m.round == nil && m.schedule.stage != stageCopies && !s.measured:
		return m.schedule.awaitMeasurement(now), nil
	case m.round == nil:
		return 0, m.beginRound(ctx)
	case !m.round.scanned:
		return m.beginSome(ctx, s)
	case len(m.pending.moves) == 0:
		m.endRound(s)
	}
	return 0, nil
}

// CannotRepair reports whether a round since a time has found no way to give a pin a missing copy.
// If no round has begun since, it makes one due. It waits for a running step.
func (m *Mover) CannotRepair(since time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.schedule.began.Before(since) {
		m.round = nil
		m.schedule.restart(m.env.Now())
		return false
	}
	last := m.progress.last
	return !last.reason.Needed() && last.waiting == 0
}
