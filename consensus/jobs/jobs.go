// Package jobs runs long work that a replicated record assigns to one member, such as a backup or
// an adoption. Package leadertask runs the work of the leader.
//
// A job is that record, whose format belongs to its feature. An attempt is one run of a job on its
// member. A problem is a fault of one item, which does not end the job.
//
// Promise: a runner makes one attempt at a time, and saves its progress every second. It cancels an
// attempt whose record has been stopped or given to another attempt. It records no result if its
// peer stops, so the job is attempted again after the next start.
//
// Not promised: that attempts on two members never overlap. The earlier one notices at its next
// save.
//
// Start reading at [Runner].
package jobs

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// SaveEvery is how often an attempt saves its progress.
const SaveEvery = time.Second

// ErrStopped tells an attempt that its job was stopped, or given to another attempt.
var ErrStopped = errors.New("the job was stopped, or another member has taken it up")

// Attempt is one run of a job on this peer.
type Attempt interface {
	// ProblemsFile returns the path of the file for the attempt's problems. The runner overwrites the
	// file at the start of the attempt.
	ProblemsFile() string
	// Run does the job. It returns soon after ctx ends.
	Run(ctx context.Context, problems *Problems) error
	// Save commits the progress, or returns ErrStopped. It is called during Run.
	Save(ctx context.Context) error
	// End commits the result of Run, or returns ErrStopped. Any other error leaves the job running,
	// so that it is attempted again.
	End(ctx context.Context, failure error) error
}

// Runner runs one feature's jobs on this peer.
type Runner struct {
	State  *consensus.Consensus
	Name   loops.Name // of the loop that runs the jobs
	Space  string     // the key space of the jobs' records
	Logger *slog.Logger
	// Begin records a new attempt at this peer's next job. It returns nil or ErrStopped if there is
	// no such job. It is called after each change in Space, and again after an error.
	Begin func(context.Context) (Attempt, error)
	// Cleanup is called after a job has ended or was stopped. It may be nil.
	Cleanup func(context.Context) error
}

// Serve waits until this peer has caught up with the cluster. It then runs the jobs and the given
// tasks concurrently, until ctx ends or a task fails.
func (r Runner) Serve(ctx context.Context, tasks ...func(context.Context) error) error {
	select {
	case <-r.State.Ready(ctx):
	case <-ctx.Done():
		return nil
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, task := range append(tasks, r.OnChange(r.Name, r.runNext)) {
		g.Go(func() error { return task(ctx) })
	}
	return g.Wait()
}

// OnChange returns a task for Serve that calls apply at once, and after each change in Space.
func (r Runner) OnChange(name loops.Name,
	apply func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		return records.Follow(ctx, r.State, r.Space, r.Logger, name, loops.Quick, apply)
	}
}

// runNext makes one attempt at this peer's next job. The end of that job changes a record in Space,
// which triggers the next call of runNext.
func (r Runner) runNext(ctx context.Context) error {
	a, err := r.Begin(ctx)
	if err == nil && a == nil {
		return nil
	}
	if err == nil {
		err = supervise(ctx, a)
	}
	if err != nil && !errors.Is(err, ErrStopped) {
		return err
	}
	if r.Cleanup == nil {
		return nil
	}
	return r.Cleanup(ctx)
}

// supervise runs an attempt, saves its progress meanwhile, and commits its result.
func supervise(ctx context.Context, a Attempt) error {
	running, stop := context.WithCancelCause(ctx)
	var saver sync.WaitGroup
	saver.Go(func() {
		for syncs.Sleep(running, SaveEvery) {
			// Errors other than ErrStopped are ignored, because the next save is the retry.
			if err := a.Save(running); errors.Is(err, ErrStopped) {
				stop(err)
			}
		}
	})
	loop := loops.Of(ctx)
	loop.Suspend() // a job may take days, and its record shows its progress
	failure := runWithProblemLog(running, a)
	loop.Resume()
	stop(nil)
	saver.Wait()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return a.End(ctx, failure)
}

// runWithProblemLog calls Run with an empty file of problems. The attempt fails if writing that
// file fails.
func runWithProblemLog(ctx context.Context, a Attempt) error {
	problems, err := createProblems(a.ProblemsFile())
	if err != nil {
		return err
	}
	failure := a.Run(ctx, problems)
	if err := problems.close(); err != nil {
		return errors.Join(failure, err)
	}
	return failure
}
