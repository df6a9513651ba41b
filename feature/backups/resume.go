package backups

import (
	"context"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
)

// resumedBy returns the earlier restore that the job j resumes, or nil. The earlier restore must
// have committed its state. In addition, it must have failed to read its content, or j must have a
// different access key.
func (r *backupState) resumedBy(j *job) *job {
	if j.Kind != api.JobRestore || j.Force {
		return nil
	}
	for _, s := range r.sources {
		earlier := r.jobByID(s.ID)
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
// of the given location.
func (b *Backups) resume(ctx context.Context, earlier *job, at location) error {
	f, seen, err := b.openWithSnapshot(ctx, snapshotQuery{at, earlier.Snapshot.ID})
	if err != nil {
		return err
	}
	if err := b.repositoryIn(f, seen.Place, "", ledger{}).CheckRoots(ctx, earlier.Snapshot.ID); err != nil {
		return explain(seen.Place, err)
	}
	consensus.Describe(ctx, "resume the restore at %s", earlier.Place)
	return b.change(ctx, func(r *backupState) error {
		r.renewKey(earlier.Place, at)
		if j := r.jobByID(earlier.ID); j != nil {
			j.State, j.Error, j.Status = api.JobDone, "", 0
		}
		return nil
	})
}

// renewKey replaces the location, and thus the access key, of all sources at a destination.
func (r *backupState) renewKey(place string, at location) {
	for i, s := range r.sources {
		if samePlace(s.Place, place) && s.Where != at {
			r.sources[i].Where, r.sources[i].Error = at, ""
		}
	}
}
