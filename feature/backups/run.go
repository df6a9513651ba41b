package backups

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/jobs"
	"github.com/underlay/underlay/feature/backups/repository"
)

const (
	// throttledFor is how long a job counts as throttled after its destination has asked to slow down.
	throttledFor = time.Minute
	// shownProblems is the maximum number of problems in the record of a job.
	shownProblems = 20
	// problemsFile is the name of the local file that lists all problems of this peer's last job.
	problemsFile = "problems.ndjson"
)

// run is one attempt at a job on this peer. It implements jobs.Attempt and repository.JobHooks.
type run struct {
	*Backups
	before   ledger         // the ledger at the start of the attempt
	problems *jobs.Problems // the file that lists the job's problems; set when Work begins

	saving      sync.Mutex                // serializes the calls of save
	throttledAt atomic.Pointer[time.Time] // when the destination last asked to slow down

	mu  sync.Mutex // guards the field job
	job job
}

// beginOwn starts an attempt at the cluster's job if that is assigned to this peer.
func (b *Backups) beginOwn(ctx context.Context) (jobs.Attempt, error) {
	mine := func(l ledger) bool { return l.running() && l.Job.Peer == b.peer.ID().String() }
	if now, err := b.read(consensus.WithStale(ctx)); err != nil || !mine(now.ledger) {
		return nil, err
	}
	r := &run{Backups: b}
	err := b.change(ctx, func(now *backupState) error {
		if !mine(now.ledger) {
			return jobs.ErrStopped
		}
		now.Job.Attempt++
		now.Job.Problems, now.Job.ProblemCount = nil, 0
		r.job, r.before = *now.Job, now.ledger
		return nil
	})
	return r, err
}

// ProblemsFile implements jobs.Attempt.
func (r *run) ProblemsFile() string { return filepath.Join(r.dir, problemsFile) }

// Save implements jobs.Attempt.
func (r *run) Save(ctx context.Context) error { return r.save(ctx, nil) }

// End implements jobs.Attempt. A job that failed because the consensus was unavailable stays
// running, and is attempted again.
func (r *run) End(ctx context.Context, failure error) error {
	if isOutage(failure) {
		return failure
	}
	err := r.save(ctx, func(now *backupState) { now.end(failure, r.peer.Now()) })
	if err == nil && failure != nil {
		r.o.Logger.Error("a backup job has failed", "kind", r.job.Kind, "error", failure)
	}
	return err
}

// Run implements jobs.Attempt.
func (r *run) Run(ctx context.Context, problems *jobs.Problems) error {
	r.problems = problems
	f, place, err := r.open(ctx, r.job.Where, func(error) { r.throttledAt.Store(new(time.Now())) })
	if err != nil {
		return err
	}
	repo := r.repositoryIn(f, place, "jobs", r.before)
	defer func() {
		if err := repo.Close(); err != nil {
			r.o.Logger.Warn("cannot close the catalog of backups", "error", err)
		}
	}()
	switch r.job.Kind {
	case api.JobBackup:
		err = explain(place, r.backUp(ctx, repo))
	case api.JobPrune:
		err = explain(place, r.pruneOwn(ctx, repo))
	case api.JobCheck:
		err = explain(place, r.checkAll(ctx, repo))
	case api.JobRestore:
		err = r.restore(ctx, repo)
	default:
		return fmt.Errorf("this release knows no job of the kind %q", r.job.Kind)
	}
	// The job has failed while the destination was throttling it. Do not list the snapshots to update
	// the ledger, because those requests would be throttled too.
	if err != nil && r.isThrottled() {
		return err
	}
	if failure := r.refreshSummaries(ctx, repo); failure != nil && err == nil && ctx.Err() == nil {
		r.o.Logger.Warn("cannot judge the snapshots", "place", place, "error", failure)
	}
	return err
}

// refreshSummaries updates the ledger's summaries of the snapshots, after a job in the cluster's
// own destination.
func (r *run) refreshSummaries(ctx context.Context, repo *repository.Repository) error {
	flawless := r.job.Kind == api.JobBackup && r.job.Snapshot != nil && r.job.Snapshot.Complete &&
		(r.job.Check == nil || r.job.Check.Incomplete == 0)
	if flawless || !r.isConfigured(r.job.Where) {
		return nil
	}
	all, err := repo.AssessAll(ctx)
	if err != nil {
		return err
	}
	return r.save(ctx, func(now *backupState) {
		now.applyListing(r.job.Place, all)
		now.addUnrecorded(repo.UnrecordedDamage())
	})
}

// isThrottled reports whether the destination has just asked to slow down.
func (r *run) isThrottled() bool {
	at := r.throttledAt.Load()
	return at != nil && time.Since(*at) < throttledFor
}

// save commits the job's progress, together with an optional edit of the records. It returns
// jobs.ErrStopped if the job no longer belongs to this attempt.
func (r *run) save(ctx context.Context, edit func(*backupState)) error {
	r.saving.Lock()
	defer r.saving.Unlock()
	return r.change(ctx, func(now *backupState) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if !now.running() || now.Job.ID != r.job.ID || now.Job.Attempt != r.job.Attempt {
			return jobs.ErrStopped
		}
		now.Job.advance(r.job, r.peer.Now())
		if r.isThrottled() {
			now.Job.Step += "; " + errThrottled.Error()
		}
		if edit != nil {
			edit(now)
		}
		return nil
	})
}

// edit changes the run's copy of the job. The next save commits the change.
func (r *run) edit(f func(*job)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.job)
}

// warn adds a line to the job's warning.
func (r *run) warn(format string, args ...any) {
	r.edit(func(j *job) { j.warn(fmt.Sprintf(format, args...)) })
}

// CheckExclusive implements repository.JobHooks.
func (r *run) CheckExclusive(ctx context.Context) error { return r.Save(ctx) }

// Step implements repository.JobHooks.
func (r *run) Step(text string) { r.edit(func(j *job) { j.Step = text }) }

// CountBytes implements repository.JobHooks.
func (r *run) CountBytes(read, written int) {
	r.edit(func(j *job) {
		j.Read += uint64(read)
		j.Written += uint64(written)
	})
}

// Report implements repository.JobHooks.
func (r *run) Report(p repository.Problem) {
	r.edit(func(j *job) {
		r.problems.Add(p)
		if j.ProblemCount++; len(j.Problems) < shownProblems {
			j.Problems = append(j.Problems, p)
			r.o.Logger.Warn("a backup job has found a problem", "kind", j.Kind, "file", p.File,
				"cid", p.Cid, "reason", p.Reason)
		}
	})
}
