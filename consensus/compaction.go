package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/internal/loops"
)

const (
	// retainedSnapshots bounds the log that is retained for a lagging member, as a multiple of the
	// snapshot's size. With 2, an installation may outlast the next snapshot.
	retainedSnapshots = 2
	// stateGrowth estimates by how many bytes a snapshot grows for each byte of the log. The state
	// repeats names and CIDs in its indexes.
	stateGrowth = 2
)

// compactor decides when this peer takes a snapshot, and which entries then leave the log. Raft's
// own rules are turned off, because they count only entries and ignore the followers.
type compactor struct {
	opts      *Options
	raft      *raft.Raft
	log       raft.LogStore
	snapshots raft.SnapshotStore
	weights   *logWeights
	disk      *diskWatch
	guard     *raftguard.Guard
	life      *lifetime
	// running tracks the goroutine of run. It is not in lifetime.background, because a running
	// snapshot ends only when raft stops.
	running sync.WaitGroup
}

// logUsage is the input of the compactor's decisions.
type logUsage struct {
	first, last   uint64 // the indexes of the log; 0 if it is empty
	snapshot      uint64 // the last index of the snapshot; 0 if there is none
	snapshotBytes int64
	weight        int64 // weight of the entries after the snapshot
	spareBytes    int64 // free space that would remain while the next snapshot is written
}

// run compacts the log until the consensus closes. The pauses are random, so that the members
// rarely write their snapshots at the same time.
func (c *compactor) run() {
	ctx, loop := loops.Start(c.life.ctx, "compact the log", loops.Long)
	defer loop.Stop()
	for loop.Tick(ctx, c.opts.SnapshotInterval+rand.N(c.opts.SnapshotInterval)) {
		if err := c.compact(ctx); err != nil && !c.life.isClosing() {
			loop.Fail(err)
			c.opts.Logger.Warn("raft log compaction failed; retrying", "error", err)
		}
	}
}

// compact takes a snapshot if one is due, and drops the entries that are no longer needed.
func (c *compactor) compact(ctx context.Context) error {
	u, err := c.usage()
	if err != nil {
		return err
	}
	// Raft logs a failed snapshot itself. Retained entries are dropped anyway, to free their space.
	if c.isSnapshotDue(u) && c.takeSnapshot(ctx) {
		if u, err = c.usage(); err != nil {
			return err
		}
	}
	return c.dropBefore(u, min(c.firstTrailing(u), c.firstRetained(u)))
}

// takeSnapshot reports whether raft has written a snapshot.
func (c *compactor) takeSnapshot(ctx context.Context) bool {
	err := c.raft.Snapshot().Error()
	if !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		loops.Of(ctx).Fail(err)
	}
	return err == nil
}

func (c *compactor) usage() (logUsage, error) {
	list, listErr := c.snapshots.List()
	first, firstErr := c.log.FirstIndex()
	last, lastErr := c.log.LastIndex()
	if err := errors.Join(listErr, firstErr, lastErr); err != nil {
		return logUsage{}, fmt.Errorf("inspect raft log and snapshots: %w", err)
	}
	u := logUsage{first: first, last: last}
	if len(list) > 0 {
		u.snapshot, u.snapshotBytes = list[0].Index, list[0].Size
	}
	u.weight = c.weights.after(u.snapshot)
	u.spareBytes = c.disk.bytesFree.Load() - c.opts.MinFree - u.snapshotBytes - stateGrowth*u.weight
	return u, nil
}

// isSnapshotDue reports whether the log after the snapshot weighs as much as that snapshot, so that
// the cost of snapshots for each write is constant. A snapshot is due earlier if the log outweighs
// the spare space, because a later snapshot might not fit.
func (c *compactor) isSnapshotDue(u logUsage) bool {
	if u.last <= u.snapshot {
		return false
	}
	isLong := u.last-u.snapshot >= c.opts.SnapshotEntries || u.weight >= c.opts.snapshotWeight
	return isLong && u.weight >= min(u.snapshotBytes, u.spareBytes)
}

// firstTrailing returns the first of the trailing entries, which stay although the snapshot covers
// them. They always include the snapshot's last entry.
func (c *compactor) firstTrailing(u logUsage) uint64 {
	byCount := u.snapshot - min(u.snapshot, c.opts.TrailingEntries-1)
	byWeight := c.weights.lastEntries(u.weight + c.opts.snapshotWeight/2)
	return min(u.snapshot, max(byCount, byWeight))
}

// firstRetained returns the first entry that a leader retains for its followers. A follower that
// lags by more than the limit retains nothing, and gets a snapshot.
func (c *compactor) firstRetained(u logUsage) uint64 {
	limit := min(retainedSnapshots*max(u.snapshotBytes, c.opts.snapshotWeight), u.spareBytes)
	first, term := u.snapshot, c.raft.CurrentTerm()
	for _, s := range raftguard.Servers(c.raft) {
		reached := c.guard.Reached(s.ID, term)
		if reached > 0 && reached >= u.first && c.weights.after(reached) <= limit {
			first = min(first, reached) // the next append needs the term of that entry
		}
	}
	return first
}

// dropBefore removes the entries before an index from the log.
func (c *compactor) dropBefore(u logUsage, index uint64) error {
	// A snapshot beyond the log or the applied entries is not installed yet. Raft drops the log if
	// the installation succeeds, and otherwise needs it.
	if u.snapshot > min(u.last, c.raft.AppliedIndex()) || index <= u.first {
		return nil
	}
	if err := c.log.DeleteRange(u.first, index-1); err != nil {
		return fmt.Errorf("drop the entries before %d: %w", index, err)
	}
	c.weights.forget(index)
	return nil
}
