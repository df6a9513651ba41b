package backups

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/proxy/fault"
)

// resumeWithin is the longest interruption after which a restore resumes by itself. After a longer
// one the cluster may be in use again, and the operator must decide.
const resumeWithin = time.Hour

var errAbandoned = errors.New("the restore was interrupted for too long to go on by itself; " +
	"repeat its command")

// restore brings the state of a snapshot back, and makes the snapshot a source of blocks.
func (r *run) restore(ctx context.Context, repo *repository.Repository) error {
	j := r.before.Job
	// The state is restored only once, because a second restore would undo clients' later changes.
	if j.Restored == nil {
		if j.abandoned(r.peer.Now()) {
			return errAbandoned
		}
		if err := r.restoreOnce(ctx, repo, j); err != nil {
			return err
		}
	}
	r.Step("reading the lists")
	return r.fallback.await(ctx, j.ID, r.Report)
}

func (j *job) abandoned(now time.Time) bool { return now.Sub(j.Updated) > resumeWithin }

func (r *run) restoreOnce(ctx context.Context, repo *repository.Repository, j *job) error {
	r.Step("reading the state")
	all, chosen, err := chooseSnapshot(ctx, repo, j)
	if err != nil {
		return explain(j.Place, err)
	}
	snapshot := all[chosen]
	r.edit(func(j *job) { j.Snapshot, j.Older = &snapshot.Summary, chosen < len(all)-1 })
	how := r.restoreRequest(r.job.jobRequest, r.before, snapshot)
	how.Resumed = j.Began
	how.OnChecked = func(context.Context) error { return r.begin(ctx, snapshot) }
	done, err := r.restoreState(j.asStarter(ctx), repo, all[chosen:], how, j.AllowPublic,
		func(line string) { r.warn("%s", line) })
	if err != nil {
		return err
	}
	result := &restoreResult{done.Values, done.Pins, done.Removed, done.Warning, done.Trial}
	return r.save(ctx, func(now *backupState) {
		// Store the restore's result in the same commit that marks its source as Committed.
		now.Job.Restored = result
		if s := now.sourceByID(j.ID); s != nil {
			s.Committed = true
		}
		if !j.partial() {
			r.inheritChain(now, j.Place, r.ownDisk(), all)
		}
	})
}

// chooseSnapshot returns all snapshots, and the index of the one to restore. It refuses a snapshot
// that fails authentication, unless the request has Unverified set.
func chooseSnapshot(ctx context.Context, repo *repository.Repository,
	j *job) (all []repository.Snapshot, i int, err error) {
	if all, err = repo.Candidates(ctx); err != nil {
		return nil, 0, err
	}
	if i, err = repository.Choose(all, j.snapshotPrefix()); err != nil {
		return nil, 0, err
	}
	switch s := all[i]; {
	case j.Unverified:
	case s.Suspect():
		return nil, 0, fault.Errorf(http.StatusConflict, "snapshot %s: %s; choose another with "+
			"--snapshot, or trust it with --unverified", s.ID, human.Authentication(s.Authentication))
	case s.Authentication == api.OtherSecret && !j.PinsOnly && j.Only.Pin == "" && !j.Only.Missing:
		return nil, 0, fault.Errorf(http.StatusConflict, "snapshot %s: %s; start the cluster with "+
			"that secret, choose another with --snapshot, or use --pins-only", s.ID,
			human.Authentication(s.Authentication))
	}
	return all, i, repo.Assess(ctx, all[i:i+1])
}

// inheritChain lets this cluster continue the snapshots of the cluster that it was restored from.
// After a restore from the configured destination, it delays the next scheduled backup by one
// interval. The delay lets the original cluster, if it still runs, write the next snapshot and so
// keep the destination.
func (b *Backups) inheritChain(now *backupState, place, ownDisk string, all []repository.Snapshot) {
	if now.checkOwn(place, all) == nil {
		return
	}
	s, latest := b.o.Settings(), all[len(all)-1]
	now.Continues, now.NotBefore = latest.ID, time.Time{}
	if samePlace(place, s.To) {
		now.NotBefore = b.peer.Now().Add(s.Every)
		now.Failure, now.Latest, now.Complete, now.Place = "", &latest.Summary, nil, s.To
		now.OwnDisk, now.Secret = ownDisk, b.peer.Secrets().Mark()
	}
}

func (r jobRequest) partial() bool { return r.PinsOnly || r.Only != restorePart{} }

// asStarter returns the context in which the audit log attributes a restore's changes to the
// account that started it.
func (j *job) asStarter(ctx context.Context) context.Context {
	return authz.WithAction(authz.WithActor(ctx, j.Starter),
		&authz.Action{Source: j.Source})
}

// begin commits the snapshot as a source before any pin is restored, so that the holders find its
// blocks.
func (r *run) begin(ctx context.Context, snapshot repository.Snapshot) error {
	r.edit(func(j *job) { j.Began, j.Step = true, "restoring the state" })
	return r.save(ctx, func(now *backupState) {
		now.renewKey(now.Job.Place, now.Job.Where)
		if j := now.Job; now.sourceByID(j.ID) == nil {
			now.sources = append(now.sources, restoreSource{ID: j.ID, Where: j.Where, Place: j.Place,
				Snapshot: snapshot.ID, Since: j.Started, Peer: j.Peer, Partial: j.partial(),
				After: r.state.Status().Applied})
		}
	})
}

// restoreRequest returns the request that restores the snapshot s. The ledger recognizes the
// cluster's own snapshots even after all members were replaced.
func (b *Backups) restoreRequest(r jobRequest, l ledger,
	s repository.Snapshot) peer.RestoreRequest {
	own := s.ID == l.Continues || l.Cluster != "" && s.Cluster == l.Cluster
	return peer.RestoreRequest{Force: r.Force, PinsOnly: r.PinsOnly, Only: api.RestorePart(r.Only),
		DryRun: r.DryRun, TakeOver: r.TakeOver, Own: own, Accounts: b.o.Accounts}
}

// restoreState downloads the state in the snapshot from[0], checks it, and restores it. The rest of
// the slice are all later snapshots. Warnings are emitted before the first change.
func (b *Backups) restoreState(ctx context.Context, repo *repository.Repository,
	from []repository.Snapshot, how peer.RestoreRequest, allowPublic bool,
	warn func(string)) (api.Restored, error) {
	snapshot := from[0]
	// A trial has no mark yet, and must not record damage in the destination either.
	state, err := repo.State(ctx, snapshot, !how.DryRun && (how.Own || how.TakeOver))
	if err != nil {
		return api.Restored{}, fmt.Errorf("snapshot %s is unusable: %w; \"underlay backup ls\" lists "+
			"others for --snapshot", snapshot.ID, err)
	}
	defer state.Close()
	how.Open = state.Open
	if how.Summary, err = backup.Read(state.Open(), backup.Visitor{}); err != nil {
		return api.Restored{}, fmt.Errorf("read the state of snapshot %s: %w", snapshot.ID, err)
	}
	if !allowPublic && !how.Resumed {
		if err := b.refuseExposure(ctx, from, how); err != nil {
			return api.Restored{}, err
		}
	}
	if err := b.warnOfRisks(snapshot, how, warn); err != nil {
		return api.Restored{}, err
	}
	return b.peer.Restore(ctx, how)
}

// plan is the dry run of a restore. It changes nothing, so it is no job of the cluster.
func (b *Backups) plan(ctx context.Context, j *job) (api.BackupJob, error) {
	now, err := b.read(ctx)
	if err != nil {
		return api.BackupJob{}, err
	}
	// A request that resumes an earlier restore changes no state, so its plan is empty.
	if earlier := now.resumedBy(j); earlier != nil {
		planned := earlier.toAPI()
		planned.State, planned.Error, planned.Warning = api.JobDone, "", ""
		planned.Restored = &api.Restored{Plan: new(api.RestorePlan)}
		return planned, nil
	}
	f, seen, err := b.openWithSnapshot(ctx, snapshotQuery{j.Where, j.IDPrefix})
	if err != nil {
		return api.BackupJob{}, err
	}
	repo := b.repositoryIn(f, seen.Place, "", now.ledger)
	all, chosen, err := chooseSnapshot(ctx, repo, j)
	if err != nil {
		if j.Where.From != "" { // the client's place, not the cluster's destination
			err = httperr.OfInput(err)
		}
		return api.BackupJob{}, explain(seen.Place, err)
	}
	how := b.restoreRequest(j.jobRequest, now.ledger, all[chosen])
	done, err := b.restoreState(ctx, repo, all[chosen:], how, j.AllowPublic, j.warn)
	j.State, j.Place, j.Snapshot = api.JobDone, seen.Place, &all[chosen].Summary
	j.Peer, j.PeerName = b.peer.ID().String(), b.peer.Options().Name
	j.Started, j.Updated = b.peer.Now().UTC(), b.peer.Now().UTC()
	planned := j.toAPI()
	planned.Restored = &done
	return planned, err
}

// resumedBy returns the earlier restore that the job j resumes, or nil. The earlier restore must
// have committed its state. In addition, it must have failed to read its content, or j must have a
// different access key.
func (b *backupState) resumedBy(j *job) *job {
	if j.Kind != api.JobRestore || j.Force {
		return nil
	}
	for _, s := range b.sources {
		earlier := b.jobByID(s.ID)
		if earlier == nil || !earlier.ended() || earlier.Restored == nil {
			continue
		}
		same := samePlace(s.Where.From, j.Where.From) && strings.HasPrefix(s.Snapshot, j.IDPrefix) &&
			(j.IDPrefix != "" || !earlier.Older) && earlier.PinsOnly == j.PinsOnly && earlier.Only == j.Only
		if same && (s.Where.S3 != j.Where.S3 || s.Error != "" || earlier.State == api.JobFailed) {
			return earlier
		}
	}
	return nil
}

// resume lets the members continue to read the content of an earlier restore, with the access key
// of the given request. If that request takes over, it ends the trial of the earlier restore.
func (b *Backups) resume(ctx context.Context, earlier *job, request jobRequest) error {
	at := request.Where
	f, seen, err := b.openWithSnapshot(ctx, snapshotQuery{at, earlier.Snapshot.ID})
	if err != nil {
		return err
	}
	repo := b.repositoryIn(f, seen.Place, "", ledger{})
	if err := repo.CheckRoots(ctx, earlier.Snapshot.ID); err != nil {
		return explain(seen.Place, err)
	}
	if request.TakeOver {
		if err := b.takeOver(ctx); err != nil {
			return err
		}
	}
	authz.Describe(ctx, "resume the restore at %s", earlier.Place)
	return b.change(ctx, func(r *backupState) error {
		r.renewKey(earlier.Place, at)
		if j := r.jobByID(earlier.ID); j != nil {
			j.State, j.Error, j.Status = api.JobDone, "", 0
			j.Restored.Trial = j.Restored.Trial && !request.TakeOver
		}
		return nil
	})
}

// renewKey replaces the location, and thus the access key, of all sources at a destination.
func (b *backupState) renewKey(place string, at location) {
	for i, s := range b.sources {
		if samePlace(s.Place, place) && s.Where != at {
			b.sources[i].Where, b.sources[i].Error = at, ""
		}
	}
}
