package backups

import (
	"context"
	"strings"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
)

// resumedBy returns the restore that a request repeats, or nil. That restore has committed its
// state, but the members cannot read its content, or the request has a new key for the destination.
func (r *stored) resumedBy(j *job) *job {
	if j.Kind != wire.JobRestore || j.Force {
		return nil
	}
	for _, s := range r.sources {
		earlier := r.jobByID(s.ID)
		if earlier == nil || !earlier.ended() || earlier.Restored == nil {
			continue
		}
		same := samePlace(s.Where.From, j.Where.From) && strings.HasPrefix(s.Snapshot, j.Wanted) &&
			(j.Wanted != "" || !earlier.Older) && earlier.PinsOnly == j.PinsOnly && earlier.Only == j.Only
		if same && (s.Where.S3 != j.Where.S3 || s.Error != "" || earlier.State == wire.JobFailed) {
			return earlier
		}
	}
	return nil
}

// resume lets the members go on reading the content of a restore, with the access in at.
func (b *Backups) resume(ctx context.Context, earlier *job, at location) error {
	f, seen, err := b.reach(ctx, snapshotQuery{at, earlier.Snapshot.ID})
	if err != nil {
		return err
	}
	if err := b.vaultOf(f, seen.Place, "", ledger{}).CheckRoots(ctx, earlier.Snapshot.ID); err != nil {
		return explain(seen.Place, err)
	}
	consensus.Describe(ctx, "resume the restore at %s", earlier.Place)
	return b.change(ctx, func(r *stored) error {
		r.renewKey(earlier.Place, at)
		if j := r.jobByID(earlier.ID); j != nil {
			j.State, j.Error, j.Status = wire.JobDone, "", 0
		}
		return nil
	})
}

// renewKey gives the sources at a place the access that has just worked there.
func (r *stored) renewKey(place string, at location) {
	for i, s := range r.sources {
		if samePlace(s.Place, place) && s.Where != at {
			r.sources[i].Where, r.sources[i].Error = at, ""
		}
	}
}
