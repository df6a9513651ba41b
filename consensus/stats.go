package consensus

import (
	"context"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Observers receive measurements. Each may be nil. They are called from any goroutine and must not
// block.
type Observers struct {
	// Commit: the time from a call of Commit until its entry is applied on the leader.
	Commit   func(seconds float64)
	Batch    func(operations float64) // number of operations in an entry
	Log      func(seconds float64)    // time to write entries to the log and sync them
	Snapshot func(seconds float64)    // time to write a snapshot, this peer's own or the leader's
}

// withDefaults replaces nil observers with no-ops.
func (o Observers) withDefaults() Observers {
	for _, observe := range []*func(float64){&o.Commit, &o.Batch, &o.Log, &o.Snapshot} {
		if *observe == nil {
			*observe = func(float64) {}
		}
	}
	return o
}

// Stats are one peer's consensus statistics. Counters start at Open.
type Stats struct {
	Status
	// CommitIndex and AppliedIndex count all entries of raft's log, including those without
	// operations.
	CommitIndex, AppliedIndex uint64
	LeaderChanges             uint64
	Voters, NonVoters         int
	Pins                      uint64 // number of pins in this peer's applied state

	// Proposed counts the operations that were submitted on this peer. The other three count them by
	// outcome.
	Proposed, Committed, Refused, Failed uint64
	// QueuedOps and QueuedBytes measure the operations that are waiting for a log entry.
	QueuedOps, QueuedBytes int
	SnapshotBytes          int64 // size of the newest snapshot
	SnapshotBytesWritten   int64 // size of all snapshots, both own and received ones
}

// counters holds the values of Stats that the Consensus counts itself.
type counters struct {
	proposed, committed, refused, failed atomic.Uint64
	snapshotBytes, snapshotBytesWritten  atomic.Int64
}

// countSnapshot counts a completed snapshot.
func (c *counters) countSnapshot(bytes int64) {
	c.snapshotBytes.Store(bytes)
	c.snapshotBytesWritten.Add(bytes)
}

// end counts the outcome of a call's operations.
func (c *counters) end(operations int, done Commit, err error) {
	ops := uint64(operations)
	c.proposed.Add(ops)
	if err != nil {
		c.failed.Add(ops)
		return
	}
	for _, refused := range done.Errs {
		if refused != nil {
			c.refused.Add(1)
		} else {
			c.committed.Add(1)
		}
	}
}

// Stats returns this peer's consensus statistics. It may be called even after Close.
func (c *Consensus) Stats() Stats {
	s := Stats{
		Status:      c.Status(),
		CommitIndex: c.raft.CommitIndex(), AppliedIndex: c.raft.AppliedIndex(),
		LeaderChanges: c.leaders.changes.Load(),
		Proposed:      c.counters.proposed.Load(), Committed: c.counters.committed.Load(),
		Refused: c.counters.refused.Load(), Failed: c.counters.failed.Load(),
		SnapshotBytes:        c.counters.snapshotBytes.Load(),
		SnapshotBytesWritten: c.counters.snapshotBytesWritten.Load(),
	}
	s.QueuedOps, s.QueuedBytes = c.proposer.queue.size()
	for _, server := range c.RaftConfig.servers() {
		if server.Suffrage == raft.Voter {
			s.Voters++
		} else {
			s.NonVoters++
		}
	}
	s.Pins, _ = c.machine.Len(context.Background()) // Len fails after Close; Pins is then 0
	return s
}
