// Package loops gives background work a sign of life: by name, the time of its last success, the
// number of its failures, and whether it is stuck. docs/design/loops.md lists all such work.
//
// A loop alternates between waits and rounds of work. It hangs if a round shows no progress within
// its limit. A wait may last for any time, so work that is switched off or awaits an event is never
// stuck. Nothing here runs by itself: the reader of [Set.States] compares the times.
//
// Not promised: that a loop that waits for the wrong event is noticed.
//
// Start reading at [Start].
package loops

import (
	"context"
	"sync"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// Name names a loop in the metrics. It must not come from a client or from a setting.
type Name string

// Limit is how long a round may show no progress.
type Limit time.Duration

const (
	// Quick is the limit of rounds that normally take seconds.
	Quick = Limit(10 * time.Minute)
	// Long is the limit of rounds that grow with the data. Their long steps call [Loop.Advance].
	Long = Limit(2 * time.Hour)
)

// A loop keeps failing once this many rounds in a row have failed, over at least failingFor.
const (
	failingAfter = 3
	failingFor   = 10 * time.Minute
)

// maxBackoffFactor is how many times longer than the last one the pause before a retry may be.
const maxBackoffFactor = 4

// Loop is one running loop. It is safe for concurrent use, but only one goroutine at a time may
// sleep with it. A nil Loop waits like any other, and records nothing.
type Loop struct {
	work  *work
	limit Limit
	timer *time.Timer // reused, so that a pause allocates nothing

	mu           sync.Mutex
	inRound      bool
	suspended    int
	progress     time.Time // the latest sign of life in this round
	failed       bool      // in this round
	skipped      bool      // in this round
	streak       int       // failed rounds in a row
	firstFailure time.Time // of the streak
	lastFailure  time.Time
	failingUntil time.Time // zero unless the loop keeps failing
}

type loopKey struct{}

// Start adds a loop to the set of ctx, and returns the context for its work. The loop is waiting,
// and the caller must stop it. Several loops may share a name. Without a set, the loop is nil.
func Start(ctx context.Context, name Name, limit Limit) (context.Context, *Loop) {
	set := SetOf(ctx)
	if set == nil {
		return ctx, nil
	}
	l := &Loop{limit: limit}
	set.add(name, l)
	return context.WithValue(ctx, loopKey{}, l), l
}

// Of returns the loop whose work ctx belongs to, or nil.
func Of(ctx context.Context) *Loop {
	l, _ := ctx.Value(loopKey{}).(*Loop)
	return l
}

// Stop removes the loop from its set. An unfinished round counts for nothing.
func (l *Loop) Stop() {
	if l != nil {
		l.work.remove(l)
	}
}

// Sleep ends the round, waits for the pause or for a value on wake, and begins the next round. wake
// may be nil. Sleep returns false when ctx ends.
func (l *Loop) Sleep(ctx context.Context, pause time.Duration, wake <-chan struct{}) bool {
	var timer *time.Timer
	switch {
	case l == nil:
		timer = time.NewTimer(pause)
	case l.timer == nil:
		l.timer = time.NewTimer(pause)
		timer = l.timer
	default:
		timer = l.timer
		timer.Reset(pause)
	}
	defer timer.Stop()
	return l.Await(ctx, timer.C, wake)
}

// Tick is Sleep for loops that also run while a peer is idle; see [syncs.UntilTick].
func (l *Loop) Tick(ctx context.Context, pause time.Duration) bool {
	return l.Sleep(ctx, syncs.UntilTick(pause), nil)
}

// Await is Sleep for a loop with a ticker, or with only an event. Both channels may be nil.
func (l *Loop) Await(ctx context.Context, tick <-chan time.Time, wake <-chan struct{}) bool {
	if ctx.Err() != nil { // the round was cancelled, which is neither a success nor a failure
		return false
	}
	l.End()
	select {
	case <-tick:
	case <-wake:
	case <-ctx.Done():
	}
	l.Begin()
	return ctx.Err() == nil
}

// Begin begins a round. A loop calls it if it works before its first wait, or waits by other means.
func (l *Loop) Begin() {
	l.update(func() { l.inRound, l.failed, l.skipped, l.progress = true, false, false, time.Now() })
}

// Fail marks the round as failed, unless err is nil.
func (l *Loop) Fail(err error) {
	l.update(func() { l.failed = l.failed || err != nil })
}

// Skip marks the round as no success, because it has put off its work. The rounds within the pause
// after a failure would otherwise hide that the work keeps failing.
func (l *Loop) Skip() {
	l.update(func() { l.skipped = true })
}

// End ends the round, if one has begun. It is a success unless Fail or Skip has marked it.
func (l *Loop) End() {
	l.update(func() {
		counts := l.inRound && (l.failed || !l.skipped)
		if l.inRound = false; !counts {
			return
		}
		now := time.Now()
		if !l.failed {
			l.streak, l.failingUntil = 0, time.Time{}
			l.work.lastSuccess.Store(now.UnixNano())
			return
		}
		l.work.failures.Add(1)
		if l.streak++; l.streak == 1 {
			l.firstFailure = now
		}
		if l.streak >= failingAfter && now.Sub(l.firstFailure) >= failingFor {
			// Work that is no longer needed never succeeds, so the state ends once a retry is overdue.
			l.failingUntil = now.Add(failingFor + maxBackoffFactor*now.Sub(l.lastFailure))
		}
		l.lastFailure = now
	})
}

// Advance shows that a long round makes progress, so that its limit begins anew.
func (l *Loop) Advance() {
	l.update(func() { l.progress = time.Now() })
}

// Suspend lifts the limit until Resume, while a round waits for work that is watched otherwise.
func (l *Loop) Suspend() {
	l.update(func() { l.suspended++ })
}

// Resume ends a Suspend.
func (l *Loop) Resume() {
	l.update(func() { l.suspended, l.progress = l.suspended-1, time.Now() })
}

func (l *Loop) update(change func()) {
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		change()
	}
}

// check reports whether the loop hangs, and whether it keeps failing.
func (l *Loop) check() (hangs, fails bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	hangs = l.inRound && l.suspended == 0 && time.Since(l.progress) > time.Duration(l.limit)
	return hangs, time.Now().Before(l.failingUntil)
}
