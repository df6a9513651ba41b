package restore

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// A running restore leaves a checkpoint in the cluster. After an interruption, the checkpoint lets
// the same request overwrite its own earlier changes without force.

// checkpointLifetime is how long an interrupted restore may be repeated without force. It is
// bounded because clients may use a half-restored cluster.
const checkpointLifetime = 24 * time.Hour

// allKeysDone is a value for checkpoint.LastKey that sorts after every key, and so means that all
// keys are restored. Unlike pins.EndOfKeys it is valid UTF-8, so JSON can store it.
const allKeysDone = "\x7f"

// checkpoint is the record of an unfinished restore.
type checkpoint struct {
	Began time.Time `json:"began"`
	// LastKey is the last key that the restore has committed in the spaces whose rules set Atomic. A
	// repeated restore without force skips their values up to that key.
	LastKey string `json:"reached,omitempty"`
}

func checkpointsIn(s records.State) records.Table[checkpoint] {
	return records.NewTable[checkpoint](s, space.Restore+"/")
}

func (j *job) checkpoints() records.Table[checkpoint] { return checkpointsIn(j.State) }

// IsUnfinished reports whether a restore is running, or was interrupted and may still be resumed.
func IsUnfinished(ctx context.Context, s records.State, now time.Time) (bool, error) {
	all, err := checkpointsIn(s).All(ctx)
	return slices.ContainsFunc(all, func(r records.Record[checkpoint]) bool {
		return now.Sub(r.Value.Began) < checkpointLifetime
	}), err
}

// checkpointID returns the ID of this restore's checkpoint: a hash of the backup's identity and of
// the request's selection from it.
func (j *job) checkpointID() string {
	request := fmt.Sprintf("%d %d %d %t %s", j.Summary.Taken.UnixNano(), j.Summary.Values,
		j.Summary.Pins, j.PinsOnly, j.Only.Key())
	return fmt.Sprintf("%x", sha256.Sum256([]byte(request)))
}

// loadCheckpoint reads the checkpoint of an earlier attempt of this request, and copies that
// attempt's progress (checkpoint.LastKey) to j.lastKey. It sets j.Resumed if the checkpoint is
// younger than checkpointLifetime.
func (j *job) loadCheckpoint(ctx context.Context) error {
	found, err := j.checkpoints().Get(consensus.WithStale(ctx), j.checkpointID())
	if err != nil {
		return fmt.Errorf("look for an interrupted restore: %w", err)
	}
	j.lastKey = found.Value.LastKey
	// If a resumed restore finds no checkpoint, the earlier attempt has finished and removed it.
	if j.Resumed && found.Revision == 0 {
		j.lastKey = allKeysDone
	}
	j.Resumed = j.Resumed || found.Revision != 0 && j.Now().Sub(found.Value.Began) < checkpointLifetime
	return nil
}

// saveCheckpoint makes the restore's first commit, which also begins or ends a trial.
func (j *job) saveCheckpoint(ctx context.Context) error {
	err := records.Commit(ctx, j.State, append(j.trialOps, j.checkpointOp(j.lastKey))...)
	if err != nil {
		return fmt.Errorf("begin the restore: %w", err)
	}
	return nil
}

func (j *job) checkpointOp(lastKey string) pinset.Op {
	return j.checkpoints().Put(j.checkpointID(), checkpoint{Began: j.Now().UTC(), LastKey: lastKey})
}

// checkpointAtomic returns the operation that records a batch's progress in checkpoint.LastKey. It
// returns nil if no key of the batch is in a space with Rules.Atomic.
func (j *job) checkpointAtomic(batch []item) []pinset.Op {
	for _, it := range slices.Backward(batch) {
		if j.isAtomic(it.key) {
			return []pinset.Op{j.checkpointOp(max(j.lastKey, it.key))}
		}
	}
	return nil
}

// deleteCheckpoint removes the checkpoint of this restore. Unless Request.Only selects a part, it
// removes the checkpoints of all other restores too.
func (j *job) deleteCheckpoint(ctx context.Context) error {
	prefix := j.checkpoints().Prefix
	if !j.Only.IsZero() {
		prefix += j.checkpointID()
	}
	_, err := j.State.Transact(ctx, func(ctx context.Context) (ops []pinset.Op, err error) {
		all, err := j.State.Values(ctx, prefix)
		for _, v := range all {
			ops = append(ops, pinset.DelValueOp(v.Key))
		}
		return ops, err
	}, consensus.CommitOptions{})
	if err != nil {
		return fmt.Errorf("end the restore: %w", err)
	}
	return nil
}
