package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// observedLog measures writes to raft's log, and announces each before it begins.
type observedLog struct {
	logStore
	disk    *diskWatch
	weights *logWeights
	observe func(seconds float64)
	before  func([]*raft.Log)
}

// StoreLog implements raft.LogStore.
func (l observedLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore.
func (l observedLog) StoreLogs(entries []*raft.Log) error {
	l.before(entries)
	began := time.Now()
	end := l.disk.beginWrite()
	err := l.logStore.StoreLogs(entries)
	end(err)
	l.observe(time.Since(began).Seconds())
	if err == nil {
		l.weights.add(entries...)
	}
	return err
}

// observedSnapshots measures the duration and size of completed snapshots.
type observedSnapshots struct {
	raft.SnapshotStore
	observe func(seconds float64)
	size    func(bytes int64)
}

// Create implements raft.SnapshotStore.
func (s observedSnapshots) Create(version raft.SnapshotVersion, index, term uint64,
	conf raft.Configuration, confIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, conf, confIndex, t)
	if err != nil {
		return nil, err
	}
	return &observedSink{SnapshotSink: sink, store: s, began: time.Now()}, nil
}

// observedSink is a snapshot that is being written.
type observedSink struct {
	raft.SnapshotSink
	store observedSnapshots
	began time.Time
	bytes int64
	done  bool
}

// Write implements io.Writer.
func (s *observedSink) Write(b []byte) (int, error) {
	n, err := s.SnapshotSink.Write(b)
	s.bytes += int64(n)
	return n, err
}

// Close implements raft.SnapshotSink. Both the state machine and raft call it.
func (s *observedSink) Close() error {
	err := s.SnapshotSink.Close()
	if err == nil && !s.done {
		s.done = true
		s.store.observe(time.Since(s.began).Seconds())
		s.store.size(s.bytes)
	}
	return err
}
