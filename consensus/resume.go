package consensus

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Upstream: raft assumes that the state machine starts from the snapshot. NewRaft reads all later
// entries for their configurations, and processLogs reads them again for the state machine, while
// raft's main loop waits. The state on disk already has those entries. NewRaft is therefore shown a
// *resume point* in place of the snapshot: the metadata that a snapshot of the state would have.
// Raft never opens it, and followers get the stored snapshot.

// resumed returns the log and the snapshots for NewRaft, with a resume point if the state is ahead
// of the snapshot.
func (s *stores) resumed() (logStore, raft.SnapshotStore, error) {
	list, err := s.snapshots.List()
	if err != nil {
		return nil, nil, err
	}
	var stored raft.SnapshotMeta
	if len(list) > 0 {
		stored = *list[0]
	}
	// A snapshot of entry 1 is excluded, because raft would send resumedLog's placeholder for it.
	if s.machine.Applied() <= stored.Index+1 || stored.Index == 1 {
		return s.log, s.snapshots, nil
	}
	// The state's last entry is replayed, because raft takes no snapshot before it has applied one.
	point, err := s.resumePoint(stored, s.machine.Applied()-1)
	if err != nil {
		return nil, nil, fmt.Errorf("find the resume point in the raft log: %w", err)
	}
	snapshots := &resumedSnapshots{SnapshotStore: s.snapshots}
	snapshots.point.Store(point)
	return resumedLog{s.log, stored}, snapshots, nil
}

// resumePoint returns the metadata of a snapshot that ends at an index after the stored snapshot.
func (s *stores) resumePoint(stored raft.SnapshotMeta, index uint64) (*raft.SnapshotMeta, error) {
	var e raft.Log
	if err := s.log.GetLog(index, &e); err != nil {
		return nil, err
	}
	point := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: index, Term: e.Term,
		Configuration: stored.Configuration, ConfigurationIndex: stored.ConfigurationIndex}
	for _, change := range s.configurations {
		if change.Index > stored.Index && change.Index <= index {
			point.Configuration = raft.DecodeConfiguration(change.Data)
			point.ConfigurationIndex = change.Index
		}
	}
	return point, nil
}

// resumedSnapshots lists the resume point once, for NewRaft, and afterwards the stored snapshots.
type resumedSnapshots struct {
	raft.SnapshotStore
	point atomic.Pointer[raft.SnapshotMeta]
}

// List implements raft.SnapshotStore.
func (s *resumedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	if point := s.point.Swap(nil); point != nil {
		return []*raft.SnapshotMeta{point}, nil
	}
	return s.SnapshotStore.List()
}

// resumedLog has a placeholder for the last entry of the stored snapshot, if the log begins after
// that entry. Raft needs its term for the first append after it has sent the snapshot. Raft never
// sends the placeholder, because it does not find the entry before it.
type resumedLog struct {
	logStore
	snapshot raft.SnapshotMeta
}

// GetLog implements raft.LogStore.
func (l resumedLog) GetLog(index uint64, out *raft.Log) error {
	err := l.logStore.GetLog(index, out)
	if index > 0 && index == l.snapshot.Index && errors.Is(err, raft.ErrLogNotFound) {
		*out = raft.Log{Index: index, Term: l.snapshot.Term, Type: raft.LogNoop}
		return nil
	}
	return err
}
