package backups

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/proxy/fault"
)

// checkBeforeFinish makes the checks of a restore before its job starts, while the upgrade is not
// finished. A member of the previous release might run the job, and would neither begin a trial nor
// protect private buckets. It would also drop s3.bucket_in_host from any job.
func (b *Backups) checkBeforeFinish(ctx context.Context, j job) error {
	switch {
	case capability.Finished(ctx, b.state, capability.Release09):
		return nil
	case j.Where.S3.BucketInHost:
		return fault.Errorf(http.StatusConflict, "s3.bucket_in_host: peers of the previous release "+
			"would ignore it; run \"underlay upgrade finish\" first")
	case j.Kind != api.JobRestore:
		return nil
	}
	j.DryRun = true
	_, err := b.plan(ctx, &j)
	return err
}

// takeOver ends a trial. It goes on if the destination is unreadable, because the names must not
// wait for that; the next backup then fails, and names the remedy.
func (b *Backups) takeOver(ctx context.Context) error {
	if err := trial.Check(ctx, b.state); !errors.Is(err, trial.ErrTrial) {
		return err
	}
	if err := b.inheritLaterSnapshots(ctx); err != nil && !errors.Is(err, errNoDestination) {
		b.o.Logger.Warn("cannot take over the destination of backups", "error", err)
	}
	return b.peer.TakeOver(ctx)
}

// inheritLaterSnapshots lets a trial continue after the snapshots that the original cluster has
// made since the restore. The trial of a state file inherits none, because it may lack their
// content.
func (b *Backups) inheritLaterSnapshots(ctx context.Context) error {
	before, err := b.read(ctx)
	if err != nil || before.Continues == "" {
		return err
	}
	f, seen, err := b.openWithSnapshot(ctx, snapshotQuery{})
	if err != nil {
		return err
	}
	all, err := b.repositoryIn(f, seen.Place, "", before.ledger).AssessAll(ctx)
	if err != nil || len(all) == 0 || all[len(all)-1].Authentication != api.Authentic {
		return err
	}
	return b.change(authz.AsSideEffect(ctx), func(now *backupState) error {
		b.inheritChain(now, seen.Place, now.OwnDisk, all)
		now.applyListing(seen.Place, all)
		return nil
	})
}

// trialFolder is a destination that is read-only while the cluster is a trial. Even a restore and a
// check would otherwise write there, to record the damage that they find.
type trialFolder struct {
	folder.Folder
	state records.State
}

// Create implements folder.Folder.
func (f trialFolder) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	if err := trial.Check(consensus.WithStale(ctx), f.state); err != nil {
		return err
	}
	return f.Folder.Create(ctx, name, write)
}

// Put implements folder.Folder.
func (f trialFolder) Put(ctx context.Context, name string, data []byte) error {
	if err := trial.Check(consensus.WithStale(ctx), f.state); err != nil {
		return err
	}
	return f.Folder.Put(ctx, name, data)
}

// Remove implements folder.Folder.
func (f trialFolder) Remove(ctx context.Context, name string) error {
	if err := trial.Check(consensus.WithStale(ctx), f.state); err != nil {
		return err
	}
	return f.Folder.Remove(ctx, name)
}
