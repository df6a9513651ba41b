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

// A running restore leaves a mark in the cluster. After an interruption, the mark lets the same
// request overwrite its own earlier changes without force.

// markLifetime is how long an interrupted restore may be repeated without force. It is bounded
// because clients may use a half-restored cluster.
const markLifetime = 24 * time.Hour

// endOfMarks is a value for mark.Reached that sorts after every key, and so means that all keys are
// restored. Unlike endOfKeys it is valid UTF-8, so JSON can store it.
const endOfMarks = "\x7f"

// mark is the record of an unfinished restore.
type mark struct {
	Began time.Time `json:"began"`
	// Reached is the last key that the restore has committed in the spaces whose rules set Atomic. A
	// repeated restore without force skips their values up to that key.
	Reached string `json:"reached,omitempty"`
}

func (j *job) marks() records.Table[mark] {
	return records.NewTable[mark](j.State, space.Restore+"/")
}

// markID returns the ID of this restore's mark: a hash of the backup's identity and of the
// request's selection from it.
func (j *job) markID() string {
	request := fmt.Sprintf("%d %d %d %t %q", j.Summary.Taken.UnixNano(), j.Summary.Values,
		j.Summary.Pins, j.PinsOnly, j.Only)
	return fmt.Sprintf("%x", sha256.Sum256([]byte(request)))
}

// findMark reads the mark of an earlier attempt of this request, and copies that attempt's progress
// (mark.Reached) to j.reached. It sets j.Resumed if the mark is younger than markLifetime.
func (j *job) findMark(ctx context.Context) error {
	found, err := j.marks().Get(consensus.WithStale(ctx), j.markID())
	if err != nil {
		return fmt.Errorf("look for an interrupted restore: %w", err)
	}
	j.reached = found.Value.Reached
	// If a resumed restore finds no mark, the earlier attempt has finished and removed it.
	if j.Resumed && found.Revision == 0 {
		j.reached = endOfMarks
	}
	j.Resumed = j.Resumed || found.Revision != 0 && j.Now().Sub(found.Value.Began) < markLifetime
	return nil
}

func (j *job) mark(ctx context.Context) error {
	err := records.Commit(ctx, j.State, j.markOp(j.reached))
	if err != nil {
		return fmt.Errorf("begin the restore: %w", err)
	}
	return nil
}

func (j *job) markOp(reached string) pinset.Op {
	return j.marks().Put(j.markID(), mark{Began: j.Now().UTC(), Reached: reached})
}

// markAtomic returns the operation that records a batch's progress in mark.Reached. It returns nil
// if no key of the batch is in a space with Rules.Atomic.
func (j *job) markAtomic(batch []item) []pinset.Op {
	for _, it := range slices.Backward(batch) {
		if j.isAtomic(it.key) {
			return []pinset.Op{j.markOp(max(j.reached, it.key))}
		}
	}
	return nil
}

// unmark removes the mark of this restore. Unless Request.Only selects a part, it removes the marks
// of all other restores too.
func (j *job) unmark(ctx context.Context) error {
	prefix := j.marks().Prefix
	if !j.Only.IsZero() {
		prefix += j.markID()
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
