// Package traffic paces, bounds and counts the bytes that one peer sends to outsiders.
//
// A sender asks [Meter.Admits] before it starts. It then calls [Meter.Begin], calls [Flow.Take]
// before it sends each piece, and finally calls [Flow.End]. See DESIGN.md.
package traffic

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// ErrSpent means that the allowance has nothing left for the recipient's class.
var ErrSpent = errors.New("this peer has spent its allowance of traffic; try again later")

// Class decides how much of the allowance a recipient may use.
type Class int

// The classes of recipients.
const (
	WithoutKey Class = iota // gets all but the last fifth
	WithKey                 // has a key or a listed address, and gets the last fifth too
)

const (
	// A piece is the traffic of 1/piecesPerSecond of a second, between minPiece and maxPiece bytes.
	piecesPerSecond = 50
	minPiece        = 512
	maxPiece        = 128 << 10
	// Pieces shrink with each crowd of waiting transfers, down to 1/maxPiecesPerSecond of a second.
	crowd              = 16
	maxPiecesPerSecond = 2000
	// checkInterval is how often the meter looks whether its file or its tables are out of date.
	checkInterval = time.Minute
	// minRetry is the shortest time that a refused recipient should wait.
	minRetry = time.Minute
)

// Limits are the settings of a meter. Zero turns a limit off.
type Limits struct {
	Rate    uint64 // bytes a second
	Monthly uint64 // bytes in 30 days
}

// Options configure a meter.
type Options struct {
	Limits
	// File keeps the level of the allowance. Only a meter with an allowance writes it.
	File   string
	Logger *slog.Logger
}

// Meter is shared by all senders of a peer. Any goroutine may call its methods. A nil Meter and one
// without limits admit everything, and count nothing.
type Meter struct {
	limits    atomic.Pointer[activeLimits] // nil: idle
	allowance *allowance
	pacer     pacer
	users     users

	wake    chan struct{}
	stop    context.CancelFunc
	running sync.WaitGroup
}

type activeLimits struct {
	Limits
	piece int
}

// Open returns a meter, which the caller must close after its last sender has stopped. ctx only
// provides values. A fault of the file is logged, and lowers the allowance.
func Open(ctx context.Context, o Options) *Meter {
	m := &Meter{wake: make(chan struct{}, 1)}
	m.allowance = &allowance{file: stateFile(o.File), logger: o.Logger, wake: m.wake}
	m.Set(o.Limits)
	ctx, m.stop = context.WithCancel(context.WithoutCancel(ctx))
	m.running.Go(func() { m.maintain(ctx) })
	return m
}

// Set changes the limits. Spent bytes stay spent. One goroutine at a time may call it.
func (m *Meter) Set(l Limits) {
	m.allowance.set(l.Monthly)
	m.pacer.set(l.Rate)
	if l == (Limits{}) {
		m.limits.Store(nil)
		return
	}
	piece := uint64(maxPiece)
	if l.Rate > 0 {
		piece = min(piece, l.Rate/piecesPerSecond)
	}
	if l.Monthly > 0 {
		piece = min(piece, uint64(float64(l.Monthly)*capacityShare*headroom))
	}
	if !m.Active() {
		m.users.reset()
	}
	m.limits.Store(&activeLimits{l, int(max(piece, minPiece))})
	syncs.Notify(m.wake)
}

// maintain saves the allowance and ages the tables until ctx ends.
func (m *Meter) maintain(ctx context.Context) {
	ctx, loop := loops.Start(ctx, "save the allowance of traffic", loops.Quick)
	defer loop.Stop()
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for loop.Await(ctx, tick.C, m.wake) {
		loop.Fail(m.allowance.saveIfDue())
		m.users.age()
	}
}

// Close saves the exact level of the allowance, which admits nothing afterwards.
func (m *Meter) Close() error {
	m.stop()
	m.running.Wait()
	m.pacer.set(0)
	m.allowance.close()
	return nil
}

func (m *Meter) active() *activeLimits {
	if m == nil {
		return nil
	}
	return m.limits.Load()
}

// Active reports whether a limit is set.
func (m *Meter) Active() bool { return m.active() != nil }

// Admits reports whether a new transfer to a recipient of the class may start. It does not block.
func (m *Meter) Admits(c Class) bool {
	l := m.active()
	return l == nil || l.Monthly == 0 || m.allowance.admits(c)
}

// RetryAfter returns how long a refused recipient of the class should wait, at least a minute.
func (m *Meter) RetryAfter(c Class) time.Duration {
	return max(minRetry, m.allowance.untilAdmitted(c))
}

// Piece returns how many bytes a sender should take and send at once, so that they leave evenly.
func (m *Meter) Piece() int {
	if l := m.active(); l != nil {
		return m.pieceUnder(l)
	}
	return maxPiece
}

// pieceUnder returns the size of a piece. It shrinks while many transfers wait, because a load
// balancer ends a response that has been silent for a minute.
func (m *Meter) pieceUnder(l *activeLimits) int {
	crowds := int(m.pacer.waiting.Load() / crowd)
	if crowds == 0 {
		return l.piece
	}
	return min(l.piece, max(l.piece/(1+crowds), minPiece, int(l.Rate/maxPiecesPerSecond)))
}

// Level is the state of a meter.
type Level struct {
	Limits
	// Capacity is the most that the allowance holds, Left its level, and Reserved the part for
	// recipients with a key. All are 0 without an allowance.
	Capacity, Left, Reserved uint64
	// RefusesWithoutKey and RefusesAll report which new transfers are refused.
	RefusesWithoutKey, RefusesAll bool
	// Sent counts all bytes since the meter was opened.
	Sent uint64
}

// Level returns the current state.
func (m *Meter) Level() Level {
	l := m.active()
	if l == nil {
		return Level{}
	}
	level := m.allowance.level()
	level.Limits, level.Sent = l.Limits, m.users.sent.Load()
	return level
}

// Usage returns the recent bytes of each key, and of the largest clients and roots, up to a number.
func (m *Meter) Usage(largest int) Usage {
	if !m.Active() {
		return Usage{}
	}
	return m.users.usage(largest)
}
