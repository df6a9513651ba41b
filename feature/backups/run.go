package backups

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/backups/vault"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	saveEvery = time.Second
	// slowedFor is how long the progress mentions a pause that the destination has asked for.
	slowedFor = time.Minute
	// shownProblems is the number of problems in the record of a job.
	shownProblems = 20
	// problemsFile has all problems of the last job on this peer.
	problemsFile = "problems.ndjson"
)

var errStopped = errors.New("the job was stopped, or another member has taken it up")

// run is one attempt at a job on this peer. It implements vault.Work.
type run struct {
	*Backups
	before ledger // when the attempt began

	saving sync.Mutex                // held during a save
	slowed atomic.Pointer[time.Time] // when the destination has last asked for a pause

	mu       sync.Mutex // guards the progress in job, and problems
	job      job
	problems *bufio.Writer
}

// runOwn runs the cluster's job if it is assigned to this peer.
func (b *Backups) runOwn(ctx context.Context) error {
	mine := func(l ledger) bool { return l.running() && l.Job.Peer == b.peer.ID().String() }
	if now, err := b.read(consensus.WithStale(ctx)); err != nil || !mine(now.ledger) {
		return err
	}
	r := &run{Backups: b}
	err := b.change(ctx, func(now *both) error {
		if !mine(now.ledger) {
			return errStopped
		}
		now.Job.Attempt++
		now.Job.Problems, now.Job.ProblemCount = nil, 0
		r.job, r.before = *now.Job, now.ledger
		return nil
	})
	if err == nil {
		err = r.supervise(ctx)
	}
	if errors.Is(err, errStopped) {
		return nil
	}
	return err
}

// supervise runs the job and saves its progress. After an error it is attempted again.
func (r *run) supervise(ctx context.Context) error {
	running, stop := context.WithCancelCause(ctx)
	var saver sync.WaitGroup
	saver.Go(func() {
		for syncs.Sleep(running, saveEvery) {
			if err := r.Confirm(running); errors.Is(err, errStopped) { // others only delay the progress
				stop(err)
			}
		}
	})
	failure := r.do(running)
	stop(nil)
	saver.Wait()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if isOutage(failure) {
		return failure
	}
	err := r.save(ctx, func(now *both) { now.end(failure, r.peer.Now()) })
	if err == nil && failure != nil {
		r.o.Logger.Error("a backup job has failed", "kind", r.job.Kind, "error", failure)
	}
	return err
}

// do does the work, and writes its problems to a file.
func (r *run) do(ctx context.Context) error {
	if err := os.MkdirAll(r.dir, 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(r.dir, problemsFile),
		os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	r.problems = bufio.NewWriter(file)
	return errors.Join(r.work(ctx), r.problems.Flush(), file.Close())
}

func (r *run) work(ctx context.Context) error {
	f, place, err := r.open(ctx, r.job.Where, func(error) { r.slowed.Store(new(time.Now())) })
	if err != nil {
		return err
	}
	v := r.vaultOf(f, place, "jobs", r.before)
	defer func() {
		if err := v.Close(); err != nil {
			r.o.Logger.Warn("cannot close the catalog of backups", "error", err)
		}
	}()
	switch r.job.Kind {
	case wire.JobBackup:
		err = explain(place, r.backUp(ctx, v))
	case wire.JobPrune:
		err = explain(place, r.pruneOwn(ctx, v))
	case wire.JobCheck:
		err = explain(place, r.checkAll(ctx, v))
	case wire.JobRestore:
		err = r.restore(ctx, v)
	default:
		return fmt.Errorf("this release knows no job of the kind %q", r.job.Kind)
	}
	if err != nil && r.slowedLately() { // a review would wait as long again
		return err
	}
	if failure := r.review(ctx, v); failure != nil && err == nil && ctx.Err() == nil {
		r.o.Logger.Warn("cannot judge the snapshots", "place", place, "error", failure)
	}
	return err
}

// review ends a job in the cluster's destination. It brings the ledger's verdicts up to date.
func (r *run) review(ctx context.Context, v *vault.Vault) error {
	flawless := r.job.Kind == wire.JobBackup && r.job.Snapshot != nil && r.job.Snapshot.Complete &&
		(r.job.Check == nil || r.job.Check.Incomplete == 0)
	if flawless || !r.isSetting(r.job.Where) {
		return nil
	}
	all, err := v.Assessed(ctx)
	if err != nil {
		return err
	}
	return r.save(ctx, func(now *both) {
		now.learn(r.job.Place, all)
		now.addUnnoted(v.Unnoted())
	})
}

// slowedLately reports whether the destination has just asked to slow down.
func (r *run) slowedLately() bool {
	at := r.slowed.Load()
	return at != nil && time.Since(*at) < slowedFor
}

// save commits the progress, and another change unless that is nil. The error is errStopped if the
// job no longer belongs to this attempt.
func (r *run) save(ctx context.Context, edit func(*both)) error {
	r.saving.Lock()
	defer r.saving.Unlock()
	return r.change(ctx, func(now *both) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if !now.running() || now.Job.ID != r.job.ID || now.Job.Attempt != r.job.Attempt {
			return errStopped
		}
		now.Job.advance(r.job, r.peer.Now())
		if r.slowedLately() {
			now.Job.Step += "; " + errSlow.Error()
		}
		if edit != nil {
			edit(now)
		}
		return nil
	})
}

// edit changes the job for the next save.
func (r *run) edit(f func(*job)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.job)
}

// warn adds a line to the job's warning.
func (r *run) warn(format string, args ...any) {
	r.edit(func(j *job) { j.warn(fmt.Sprintf(format, args...)) })
}

// Confirm implements vault.Work.
func (r *run) Confirm(ctx context.Context) error { return r.save(ctx, nil) }

// Step implements vault.Work.
func (r *run) Step(text string) { r.edit(func(j *job) { j.Step = text }) }

// Moved implements vault.Work.
func (r *run) Moved(read, written int) {
	r.edit(func(j *job) {
		j.Read += uint64(read)
		j.Written += uint64(written)
	})
}

// Report implements vault.Work.
func (r *run) Report(p vault.Problem) {
	r.edit(func(j *job) {
		_ = json.NewEncoder(r.problems).Encode(p) // Flush returns the error
		if j.ProblemCount++; len(j.Problems) < shownProblems {
			j.Problems = append(j.Problems, p)
			r.o.Logger.Warn("a backup job has found a problem", "kind", j.Kind, "file", p.File,
				"cid", p.Cid, "reason", p.Reason)
		}
	})
}
