// Package leadertask runs the leader's cluster-wide jobs, such as removing expired pins. A [Task]
// runs on every member, but does its work only on the leader.
//
// Promise: the next leader resumes the tasks of a lost one. Not promised: that two members never
// overlap briefly. Writes must therefore be conditional on a revision.
package leadertask

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// checkInterval is how often an elected member checks whether it may begin to work.
	checkInterval = time.Second
	// firstRetry is the pause after a failure. It doubles with each further failure, up to maxRetry.
	firstRetry = time.Second
	maxRetry   = time.Minute
	// warnAfter is the retry pause above which failures log warnings. Shorter outages are transient.
	warnAfter = 10 * time.Second
	// pauseFactor bounds a task's share of time: a pause lasts this many times as long as the
	// preceding run.
	pauseFactor = 10
)

// Task is periodic work that only the leader does. Do and Every are required.
type Task struct {
	Name loops.Name // names the task in the log and in the metrics
	// Limit is how long Do may show no progress before it counts as hung; 0: loops.Quick. A Do that
	// has pauses of its own waits with the loop of its context; see [loops.Of].
	Limit loops.Limit
	// Every is the pause between two runs. It is rounded, see [syncs.UntilTick].
	Every time.Duration
	// First is the pause before the first run of a new leader.
	First time.Duration
	// Paced tasks bound their own load, so a long run does not lengthen the pause after it.
	Paced bool
	// Spaces, if set, name the values that the task works on. When nothing is left to do, the task
	// sleeps until one of them changes.
	Spaces []string
	// MaxIdle, if set, ends that sleep even without a change in Spaces.
	MaxIdle time.Duration
	// Begin is called when this member becomes the leader; may be nil.
	Begin func()
	// Do does the work that is due. more reports whether work is left.
	Do func(context.Context) (more bool, err error)
}

// State is the part of the consensus that tasks need.
type State interface {
	// Elected reports whether this member is the leader. changed closes when that may have changed.
	Elected() (leads bool, changed <-chan struct{})
	// Leads reports whether this member may do the leader's work now. It implies Elected.
	Leads() bool
	NextValuesIn(ctx context.Context, spaces []string, seen uint64) (uint64, error)
}

// Serve runs tasks until ctx ends. They act for the operator.
func Serve(ctx context.Context, s State, logger *slog.Logger, tasks ...Task) error {
	g, ctx := errgroup.WithContext(authz.AsOperator(ctx))
	for _, d := range tasks {
		g.Go(func() error { return (&runner{Task: d, state: s, logger: logger}).serve(ctx) })
	}
	return g.Wait()
}

// runner is a task on one member.
type runner struct {
	Task
	state  State
	logger *slog.Logger

	seen     uint64 // the last processed change in Spaces; 0 while work is left
	failures int    // failed runs in a row
}

// serve works during each of this member's terms as the leader, and sleeps between them.
func (r *runner) serve(ctx context.Context) error {
	for ctx.Err() == nil {
		elected, changed := r.state.Elected()
		term, end := context.WithCancel(ctx)
		var working errgroup.Group
		if elected {
			working.Go(func() error {
				defer end()
				return r.lead(ctx, term)
			})
		}
		select {
		case <-changed:
		case <-term.Done():
		}
		end()
		if errors.Is(working.Wait(), consensus.ErrClosed) {
			break
		}
	}
	return nil
}

// lead repeats the work until term ends, or this member may no longer work. The work gets ctx, so
// the end of the term does not interrupt it.
func (r *runner) lead(ctx, term context.Context) error {
	if !syncs.Tick(term, min(checkInterval, r.Every)) || !r.state.Leads() {
		return nil
	}
	r.seen, r.failures = 0, 0
	ctx, loop := loops.Start(ctx, r.Name, cmp.Or(r.Limit, loops.Quick))
	defer loop.Stop()
	if r.Begin != nil {
		r.Begin()
	}
	for pause := r.First; ; {
		due := time.Now().Add(syncs.UntilTick(pause))
		changed, err := r.awaitChange(term)
		if err != nil {
			return err
		}
		if !syncs.Sleep(term, time.Until(due)) || term.Err() != nil || !r.state.Leads() {
			return nil
		}
		loop.Begin()
		pause, err = r.run(ctx, changed)
		loop.Fail(err)
		loop.End()
		if errors.Is(err, consensus.ErrClosed) {
			return err
		}
	}
}

// awaitChange waits for an unprocessed change in Spaces, and returns the index of the last change.
// Without Spaces, it returns immediately.
func (r *runner) awaitChange(term context.Context) (changed uint64, err error) {
	if len(r.Spaces) == 0 {
		return 0, nil
	}
	if r.MaxIdle > 0 {
		var cancel context.CancelFunc
		term, cancel = context.WithTimeout(term, syncs.UntilTick(r.MaxIdle))
		defer cancel()
	}
	changed, err = r.state.NextValuesIn(term, r.Spaces, r.seen)
	if errors.Is(err, context.DeadlineExceeded) {
		return r.seen, nil
	}
	return changed, err
}

// run does the work that is due after the given change, and returns the pause before the next run.
func (r *runner) run(ctx context.Context, changed uint64) (time.Duration, error) {
	began := time.Now()
	more, err := r.Do(ctx)
	if err != nil {
		r.seen = 0 // so that the retry waits for no change
		retry := syncs.Backoff(firstRetry, maxRetry, r.failures)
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
	r.seen = changed
	if more {
		r.seen = 0
	}
	if r.Paced {
		return r.Every, nil
	}
	return max(r.Every, pauseFactor*time.Since(began)), nil
}
