package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/proxy/fault"
)

var (
	errBusy     = errors.New("another job is running")
	errAbandons = httperr.NeedsForce(errors.New("only a restore is in progress; use force=true to " +
		"abandon it, and content that the peers have not fetched stays missing"))
)

// checkRequest refuses a request with a field that the requested kind of job does not use.
func checkRequest(r api.BackupRequest) error {
	used := api.BackupRequest{Kind: r.Kind}
	switch r.Kind {
	case api.JobBackup:
		used.TakeOver, used.Purge = r.TakeOver, r.Purge
	case api.JobPrune:
		used.DryRun = r.DryRun
	case api.JobCheck:
		used.BackupPlace = r.BackupPlace
	case api.JobRestore:
		used = r
		used.Purge = false
		used.TakeOver = r.TakeOver && !r.PinsOnly && r.Only.IsZero()
	default:
		return fault.Errorf(http.StatusBadRequest,
			"kind must be backup, check, prune or restore, is %q", r.Kind)
	}
	if used != r {
		return fault.Errorf(http.StatusBadRequest,
			"the request has a field that does not apply to a %s", r.Kind)
	}
	return checkPlace(r.BackupPlace)
}

func checkPlace(p api.BackupPlace) error {
	switch bucket := folder.IsBucket(p.From); {
	case !bucket && p.S3 != (api.S3Access{}):
		return fault.Errorf(http.StatusBadRequest,
			"s3 applies only if from is s3://BUCKET/PREFIX")
	case !bucket && p.From != "" && !filepath.IsAbs(p.From), bucket && strings.Contains(
		strings.Split(p.From, "/")[2], "@"):
		return fault.Errorf(http.StatusBadRequest,
			"from must be an absolute path or s3://BUCKET/PREFIX")
	}
	if err := folder.CheckAccess(p.From, p.S3); err != nil {
		return fault.Errorf(http.StatusBadRequest, "%v", err)
	}
	return nil
}

// writes reports whether a job is a backup or a prune, which change the destination.
func (j *job) writes() bool { return j.Kind == api.JobBackup || j.Kind == api.JobPrune }

// assign chooses the member that runs a job.
func (b *Backups) assign(ctx context.Context, l ledger, j *job) (err error) {
	var w probeReply
	if j.writes() {
		w, err = b.chooseWriter(ctx, l, j.TakeOver)
	} else {
		var all []probeReply
		if all, err = b.chooseReaders(ctx, snapshotQuery{j.Where, j.snapshotPrefix()}); err == nil {
			w = all[0]
		}
	}
	j.Peer, j.PeerName, j.Place = w.ID.String(), w.Label(), w.Value.Place
	return err
}

func (j *job) snapshotPrefix() string {
	if j.Began {
		return j.Snapshot.ID
	}
	return j.IDPrefix
}

// start makes j the cluster's job, unless another job runs. If j is a restore, it stops a running
// scheduled backup. The optional callback gets the latest ledger, and can refuse the job with an
// error.
func (b *Backups) start(ctx context.Context, l ledger, j *job,
	precondition func(ledger) error) error {
	if j.writes() {
		if err := trial.Check(ctx, b.state); err != nil {
			return err
		}
	}
	if err := b.assign(ctx, l, j); err != nil {
		if errors.Is(err, errSnapshotsGone) {
			b.commitListing(ctx, l, l.Place, nil)
		}
		return err
	}
	j.Started = b.peer.Now().UTC()
	j.Updated = j.Started
	authz.Describe(ctx, "start a %s at %s", j.Kind, j.Place)
	return b.change(ctx, func(r *backupState) error {
		if r.running() && j.preempts(r.Job) {
			r.Job.finish(api.JobStopped, j.Started)
		}
		if r.running() {
			return errBusy
		}
		if precondition != nil {
			if err := precondition(r.ledger); err != nil {
				return err
			}
		}
		r.push(j)
		return nil
	})
}

func (j *job) preempts(other *job) bool { return j.Kind == api.JobRestore && other.Scheduled }

// startWhenFree waits for the running job, emitting its progress, and then starts j and returns its
// ID. If j repeats the running restore or check, or resumes an earlier restore, it returns the ID
// of that job instead.
func (b *Backups) startWhenFree(ctx context.Context, j *job,
	emit func(api.BackupJob) error) (id string, err error) {
	waitFor := func(what string) error {
		waiting := j.toAPI()
		waiting.Step = "waiting " + what
		return emit(waiting)
	}
	for began := time.Now(); err == nil; {
		var r backupState
		if r, err = b.read(ctx); err != nil {
			break
		}
		switch earlier := r.resumedBy(j); {
		case earlier != nil:
			return earlier.ID, b.resume(ctx, earlier, j.jobRequest)
		case !r.running() || j.preempts(r.Job):
			switch err = b.start(ctx, r.ledger, j, nil); {
			case errors.Is(err, errBusy):
				err = nil
			case errors.Is(err, errThrottled) && time.Since(began) < throttleTimeout &&
				syncs.Sleep(ctx, tick):
				err = waitFor("because " + errThrottled.Error())
			default:
				return j.ID, err
			}
		case r.Job.jobRequest == j.jobRequest && j.Kind != api.JobBackup:
			return r.Job.ID, nil
		default:
			err = b.watch(ctx, func(now backupState) (bool, error) {
				if !now.running() || now.Job.ID != r.Job.ID {
					return true, nil
				}
				return false, waitFor(fmt.Sprintf("for a %s: %s", now.Job.Kind, now.Job.Step))
			})
		}
	}
	return "", err
}

// keepAlive is the longest time between two callbacks of watch. It keeps a streamed response from
// timing out.
const keepAlive = 10 * time.Second

// watch calls f with the ledger and the sources, at once and after each change, until f is done.
func (b *Backups) watch(ctx context.Context, f func(backupState) (done bool, err error)) error {
	if err := b.state.Barrier(ctx); err != nil {
		return err
	}
	for seen := uint64(0); ; {
		limited, cancel := context.WithTimeout(ctx, keepAlive)
		next, err := b.state.NextValues(limited, space.Backup, seen)
		cancel()
		if err == nil {
			seen = next
		} else if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		r, err := b.read(consensus.WithStale(ctx))
		if err != nil {
			return err
		}
		if done, err := f(r); done || err != nil {
			return err
		}
	}
}

// follow emits the progress of a job until it ends. If fill is set, it also waits until the pins of
// a restore have their copies, or cannot get more.
func (b *Backups) follow(ctx context.Context, id string, fill bool,
	emit func(api.BackupJob) error) error {
	var last api.BackupJob
	var short shortfall
	return b.watch(ctx, func(r backupState) (bool, error) {
		if j := r.jobByID(id); j != nil {
			last, short = j.toAPI(), j.Shortfall
		} else if !last.Ended() || last.ID == "" {
			return true, fmt.Errorf("job %s has ended, and later jobs have replaced its result", id)
		}
		last.Filling = nil
		if s := r.sourceByID(id); s != nil && fill && last.State == api.JobDone {
			last.Filling = new(s.toAPI())
		}
		damaged := last.Filling != nil && last.Filling.Settled()
		if fill && last.State == api.JobDone && short.Error != "" && !damaged {
			short.apply(&last)
		}
		return last.Ended() && (last.Filling == nil || damaged), emit(last)
	})
}

// stop stops the running backup, check or prune. With force it stops a running restore too, and
// removes all sources, so that the members no longer read the content of any restore.
func (b *Backups) stop(ctx context.Context, force bool) error {
	authz.Describe(ctx, "stop a backup job or a restore")
	return b.change(ctx, func(r *backupState) error {
		return r.stop(force, b.peer.Now(), cmp.Or(b.o.Settings().Every, maxRetryPause))
	})
}

// stop implements Backups.stop. After a stopped job, the schedule waits for the given pause.
func (b *backupState) stop(force bool, now time.Time, pause time.Duration) error {
	switch {
	case !b.running() && len(b.sources) == 0:
		return httperr.With(http.StatusConflict, errors.New("no job is running"))
	case !force && (!b.running() || b.Job.Kind == api.JobRestore):
		return errAbandons
	case b.running():
		b.Job.finish(api.JobStopped, now)
		b.NotBefore = now.Add(pause)
	}
	if force {
		for _, s := range b.sources {
			b.setShortfall(s.ID, shortfall{Status: http.StatusConflict,
				Error: "\"underlay backup stop --force\" has ended the restore before all copies were made"})
		}
		b.sources = nil
	}
	return nil
}

// StartBackup starts a backup for the caller in ctx, and does not wait for it. The job outlives
// ctx, and Status reports its progress and its result. While another job runs, the error has the
// HTTP status 409. The console calls it, and checks the caller's scopes.
func (b *Backups) StartBackup(ctx context.Context) error {
	r, err := b.read(ctx)
	if err == nil {
		err = b.start(ctx, r.ledger, newJob(ctx, api.BackupRequest{Kind: api.JobBackup}), nil)
	}
	if errors.Is(err, errBusy) {
		err = fault.Errorf(http.StatusConflict,
			"%w; wait until it ends, or stop it with \"underlay backup stop\"", err)
	}
	if err != nil {
		return fmt.Errorf("cannot start a backup: %w", err)
	}
	return nil
}
