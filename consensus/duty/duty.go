// Package duty runs the leader's cluster-wide jobs, such as removing expired pins. A [Duty] runs on
// every member, but does its work only on the leader.
//
// Promise: the next leader resumes the duties of a lost one. Not promised: that two members never
// overlap briefly. Writes must therefore be conditional on a revision.
package duty

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// checkInterval is how often a member checks whether it has become the leader.
	checkInterval = time.Second
	// firstRetry is the pause after a failure. It doubles with each further failure, up to lastRetry.
	firstRetry = time.Second
	lastRetry  = time.Minute
	// warnAfter is the retry pause above which failures log warnings. Shorter outages are transient.
	warnAfter = 10 * time.Second
	// share bounds a duty's share of time: a pause lasts this many times as long as the preceding run.
	share = 10
)

// Duty is one kind of work. Do and Every are required.
type Duty struct {
	Name string // for the log
	// Every is the pause between two runs.
	Every time.Duration
	// First is the pause before the first run of a new leader.
	First time.Duration
	// Paced duties bound their own load, so a long run does not lengthen the pause after it.
	Paced bool
	// Space, if set, names the values that the duty works on. When nothing is left to do, the duty
	// sleeps until one of them changes.
	Space string
	// Begin is called when this member becomes the leader; may be nil.
	Begin func()
	// Do does the work that is due. more reports whether work is left.
	Do func(context.Context) (more bool, err error)
}

// State is the part of the consensus that duties need.
type State interface {
	Leads() bool
	NextValues(ctx context.Context, space string, seen uint64) (uint64, error)
}

// Serve runs duties until ctx ends. They act for the operator.
func Serve(ctx context.Context, s State, logger *slog.Logger, duties ...Duty) error {
	g, ctx := errgroup.WithContext(consensus.AsOperator(ctx))
	for _, d := range duties {
		g.Go(func() error { return (&runner{Duty: d, state: s, logger: logger}).serve(ctx) })
	}
	return g.Wait()
}

// runner is a duty on one member.
type runner struct {
	Duty
	state  State
	logger *slog.Logger

	seen     uint64 // the last change to Space that was fully processed
	failures int    // failed runs in a row
}

func (r *runner) serve(ctx context.Context) error {
	var due time.Time // zero while another member leads
	for syncs.Sleep(ctx, min(checkInterval, r.Every)) {
		switch {
		case !r.state.Leads():
			due = time.Time{}
			continue
		case due.IsZero():
			due = time.Now().Add(r.First)
			r.seen = 0
			r.failures = 0
			if r.Begin != nil {
				r.Begin()
			}
		}
		if time.Now().Before(due) {
			continue
		}
		wait, err := r.run(ctx)
		if ctx.Err() != nil || errors.Is(err, consensus.ErrClosed) {
			return nil
		}
		due = time.Now().Add(wait)
	}
	return nil
}

// run does the work that is due, and returns the pause before the next run.
func (r *runner) run(ctx context.Context) (time.Duration, error) {
	began, changed := time.Now(), uint64(0)
	if r.Space != "" {
		// A cancelled context makes NextValues return immediately.
		past, cancel := context.WithCancel(ctx)
		cancel()
		now, err := r.state.NextValues(past, r.Space, r.seen)
		if errors.Is(err, context.Canceled) {
			return 0, nil
		}
		if err != nil {
			return 0, err
		}
		changed = now
	}
	more, err := r.Do(ctx)
	if err != nil {
		retry := syncs.Backoff(firstRetry, lastRetry, r.failures)
		r.failures++
		level := slog.LevelDebug
		if retry > warnAfter {
			level = slog.LevelWarn
		}
		r.logger.Log(ctx, level, "a duty of the leader failed; retrying", "duty", r.Name, "in", retry,
			"error", err)
		return retry, err
	}
	r.failures = 0
	if !more {
		r.seen = changed
	}
	if r.Paced {
		return r.Every, nil
	}
	return max(r.Every, share*time.Since(began)), nil
}
