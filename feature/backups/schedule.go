package backups

import (
	"context"
	"errors"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	tick = time.Second
	// stalledAfter is how long a running job may go without saving progress before it is reassigned.
	stalledAfter = 8 * time.Second
	// standbyDelay is how long a member waits before it starts a due backup. The member that wrote the
	// last backup does not wait, and neither does the leader before the first backup.
	standbyDelay = 5 * time.Second
	// minRetryPause and maxRetryPause are the shortest and longest pause after a failed backup.
	// Between these limits, the pause equals the time since backups began to fail.
	minRetryPause = 5 * time.Second
	maxRetryPause = 10 * time.Minute
)

var (
	errLostRace = errors.New("another member has acted first")
	errFound    = errors.New("found")
)

// scheduler starts backups when they are due, and reassigns stalled jobs. It runs on every member,
// because the leader may not reach the destination. Conditional commits keep the members from
// clashing.
type scheduler struct {
	*Backups
	revision uint64    // the last seen revision of the ledger
	changed  time.Time // when the ledger's revision last changed, by this peer's clock
	dueSince time.Time // when a backup became due; zero if none is due
	listed   time.Time // when evaluateLatest last ran
}

func (b *Backups) schedule(ctx context.Context) error {
	s := &scheduler{Backups: b}
	failures := logging.Throttle{Logger: b.o.Logger,
		FailureMessage:  "cannot start or resume a backup job",
		RecoveryMessage: "backup jobs start again"}
	ctx, loop := loops.Start(ctx, "schedule backups", loops.Quick)
	defer loop.Stop()
	for loop.Tick(ctx, tick) {
		if b.peer.Ready() != nil {
			// Restart the timer for stalled jobs, because no job can save progress without a leader.
			s.changed = time.Now()
			loop.Skip()
			continue
		}
		if err := s.step(ctx); ctx.Err() == nil && !errors.Is(err, errLostRace) &&
			!errors.Is(err, errBusy) {
			failures.Record(err)
			loop.Fail(err)
		}
	}
	return nil
}

func (s *scheduler) step(ctx context.Context) error {
	r, err := s.ledger.Get(consensus.WithStale(ctx), ledgerID)
	if err != nil {
		return err
	}
	if r.Revision != s.revision {
		s.revision, s.changed = r.Revision, time.Now()
	}
	l := r.Value
	if !s.due(ctx, l) {
		s.dueSince = time.Time{}
	} else if s.dueSince.IsZero() {
		s.dueSince = time.Now()
	}
	first := l.Writer == s.peer.ID().String() || l.Writer == "" && s.state.Leads()
	switch {
	case l.running() && time.Since(s.changed) > stalledAfter:
		s.changed = time.Now()
		return s.reassign(ctx, l)
	case !s.dueSince.IsZero() && (first || time.Since(s.dueSince) > standbyDelay):
		return s.startDue(ctx, l, time.Since(s.dueSince) < throttleTimeout)
	case !l.running() && l.Latest != nil && l.Latest.Complete && l.Latest.Authentication == "":
		s.evaluateLatest(ctx)
	}
	return nil
}

// evaluateLatest updates the ledger from a listing. Release 0.4 records its snapshot as complete,
// but a restore refuses it if it follows an authenticated one.
func (s *scheduler) evaluateLatest(ctx context.Context) {
	if s.o.Settings().To == "" || time.Since(s.listed) < maxRetryPause {
		return
	}
	s.listed = time.Now()
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if _, err := s.snapshots(limited, location{}); err != nil && ctx.Err() == nil {
		s.o.Logger.Warn("cannot judge the snapshots", "error", err)
	}
}

// due reports whether a backup should start. A rotation of the secret makes a backup due even
// without a schedule. No backup is due in a trial.
func (b *Backups) due(ctx context.Context, l ledger) bool {
	settings, now := b.o.Settings(), b.peer.Now()
	if settings.To == "" || l.running() || trial.Check(consensus.WithStale(ctx), b.state) != nil ||
		now.Before(l.NotBefore) && l.NotBefore.Sub(now) <= max(settings.Every, maxRetryPause) {
		return false
	}
	return b.hasRotated(l) ||
		settings.Every > 0 && (l.Latest == nil || now.Sub(l.Latest.Taken).Abs() >= settings.Every)
}

// startDue starts a scheduled backup. A new cluster without content makes no backup, because it may
// be about to be restored. With tolerateThrottling, throttling by the destination is not recorded
// as a failed backup.
func (b *Backups) startDue(ctx context.Context, l ledger, tolerateThrottling bool) error {
	if l.Latest == nil {
		err := b.peer.Pinset().Resources.EachGCRoot(ctx, func(pins.GCRoot) error { return errFound })
		if !errors.Is(err, errFound) {
			return err
		}
	}
	stillDue := func(l ledger) error {
		if !b.due(ctx, l) {
			return errLostRace
		}
		return nil
	}
	j := newJob(ctx, api.BackupRequest{Kind: api.JobBackup})
	j.Scheduled = true
	failure := b.start(ctx, l, j, stillDue)
	if failure == nil || errors.Is(failure, errBusy) || errors.Is(failure, errLostRace) ||
		tolerateThrottling && errors.Is(failure, errThrottled) {
		return failure
	}
	return errors.Join(failure, b.change(ctx, func(r *backupState) error {
		err := stillDue(r.ledger)
		r.fail(failure.Error(), b.peer.Now())
		return err
	}))
}

// fail records a failed backup, and sets the earliest time of the retry.
func (l *ledger) fail(why string, now time.Time) {
	if l.Failure == "" {
		l.FailingSince = now.UTC()
	}
	l.Failure = why
	l.NotBefore = now.Add(min(max(now.Sub(l.FailingSince), minRetryPause), maxRetryPause))
}

// reassign gives a stalled job to another member, or fails the job if no member can run it. A
// restore that has begun is not failed until resumeWithin has passed, because the cluster is half
// restored.
func (b *Backups) reassign(ctx context.Context, l ledger) error {
	next := *l.Job
	failure := b.assign(ctx, l, &next)
	if failure != nil && next.Began && !next.abandoned(b.peer.Now()) ||
		errors.Is(failure, errThrottled) && b.peer.Now().Sub(next.Updated) < throttleTimeout {
		return failure
	}
	return b.change(ctx, func(r *backupState) error {
		if !r.running() || r.Job.ID != next.ID || r.Job.Attempt != next.Attempt ||
			!r.Job.Updated.Equal(next.Updated) {
			return errLostRace
		}
		r.Job.Attempt++
		if failure != nil {
			r.end(failure, b.peer.Now())
			return nil
		}
		r.Job.Peer, r.Job.PeerName, r.Job.Place = next.Peer, next.PeerName, next.Place
		return nil
	})
}

// end finishes the current job, as failed if err is not nil.
func (b *backupState) end(err error, now time.Time) {
	j := b.Job
	j.finish(api.JobDone, now)
	if s := b.sourceByID(j.ID); s != nil {
		// Even a failed restore may have committed pins, which need the blocks of the source.
		s.Committed = true
	}
	if err != nil {
		j.State, j.Error, j.Status = api.JobFailed, err.Error(), fault.Status(err)
	}
	switch {
	case j.Kind != api.JobBackup:
	case err != nil && !errors.Is(err, errPartialPurge):
		b.fail(j.Error, now)
	default:
		b.Failure, b.FailingSince, b.NotBefore = "", time.Time{}, time.Time{}
	}
}
