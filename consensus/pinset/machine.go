package pinset

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/syncs"
)

// Options configure Open. All but FS, CacheBytes and Volume are required.
type Options struct {
	// FS holds Dir and Scratch; nil: the operating system's file system.
	FS vfs.FS
	// Dir holds the state. Open creates it if needed. No other Machine may use it.
	Dir string
	// Scratch is a path next to Dir, on the same file system. Restores create and delete a directory
	// there.
	Scratch string
	// CacheBytes is the size of the block cache; 0: Pebble's default.
	CacheBytes int64
	// Volume observes the reads, writes and syncs.
	Volume *disk.Volume
	// Logger receives Pebble's log lines.
	Logger *slog.Logger
	// Fatal is called when entries can no longer be applied. It should exit the process, because the
	// machine refuses all work afterwards.
	Fatal func(error)
	// Closing Done cancels waits for changes and for the applied index.
	Done <-chan struct{}
}

// Machine is the replicated state machine. raft calls its FSM methods from one goroutine. Any
// goroutine may call the others.
//
// Apply reads no clock and no randomness, so equal logs give equal states.
type Machine struct {
	*Store
	scratch string
	fatal   func(error)
	done    <-chan struct{}

	applied  atomic.Uint64   // index of the last applied entry with operations
	advanced syncs.Broadcast // signalled when applied changes
	dirty    *dirtySet
	spaces   *spaceTracker
	totals   runningTotals
	watches  watches

	// Only raft's goroutine uses the following fields.
	clients      *clientTable
	count        uint64 // number of pins
	storedEvents uint64 // number of events on disk
	failure      error  // why this machine stopped applying

	replaying       bool // Replay is running
	committedSynced bool // the directory was synced after committedName was written
}

var _ raft.BatchingFSM = (*Machine)(nil)

// Open opens or creates the state. The caller must call Close.
func Open(o Options) (*Machine, error) {
	if o.FS == nil {
		o.FS = vfs.Default
	}
	s, err := openStore(o)
	if err != nil {
		return nil, err
	}
	m := &Machine{
		Store: s, scratch: o.Scratch, fatal: o.Fatal, done: o.Done,
		dirty: newDirtySet(), spaces: newSpaceTracker(),
	}
	if err := m.load(); err != nil {
		return nil, errors.Join(fmt.Errorf("open state in %s: %w", o.Dir, err), s.close())
	}
	m.opened.Store(true)
	return m, nil
}

// Close cancels running reads, waits for them and closes the files. raft must have stopped. Close
// may be called twice.
func (m *Machine) Close() error { return m.close() }

// load reads the part of the state that the machine keeps in memory.
func (m *Machine) load() error {
	if err := m.buildIndexes(); err != nil {
		return err
	}
	if err := m.buildSums(); err != nil {
		return err
	}
	index, err := m.number(metaApplied)
	if err != nil {
		return err
	}
	m.count, err = m.number(metaCount)
	if err != nil {
		return err
	}
	m.clients = newClientTable()
	if err := m.walk(keysOf(keyOutcome), func(it *pebble.Iterator) (bool, error) {
		return true, m.clients.load(it.Key(), it.Value())
	}); err != nil {
		return err
	}
	m.storedEvents, err = m.countEvents()
	if err != nil {
		return err
	}
	if err := m.loadTotals(index); err != nil {
		return err
	}
	m.watches.endAll()
	m.spaces.changedAll(index)
	m.setApplied(index)
	return nil
}

// countEvents returns the number of stored events. It reads only the last event of each log entry,
// because an entry's events are numbered from 1. Only the oldest entry may be incomplete.
func (m *Machine) countEvents() (uint64, error) {
	it, err := m.db.NewIter(keysOf(keyEvent))
	if err != nil {
		return 0, fmt.Errorf("count events: %w", err)
	}
	position := func() Position {
		return Position{Index: bigEndian(it.Key()[1:9]), Count: bigEndian(it.Key()[9:])}
	}
	var events uint64
	for it.Last(); it.Valid(); {
		last := position()
		events += last.Count
		if last.Count == 1 {
			it.Prev() // cheaper than a seek
		} else {
			it.SeekLT(eventKey(Position{Index: last.Index}))
		}
	}
	// A seek clears the iterator's error.
	if err = it.Error(); err == nil && it.First() {
		events -= position().Count - 1
	}
	if err = errors.Join(err, it.Close()); err != nil {
		return 0, fmt.Errorf("count events: %w", err)
	}
	return events, nil
}

// fail stops the machine for good. Continuing after a failed entry would make this peer's pinset
// silently differ from those of the other peers.
func (m *Machine) fail(err error) {
	m.failure = err
	m.fatal(err)
}

// Applied returns the index of the last applied entry that holds operations.
func (m *Machine) Applied() uint64 { return m.applied.Load() }

func (m *Machine) setApplied(index uint64) {
	if m.applied.Swap(index) != index {
		m.advanced.Wake()
	}
}

// WaitApplied waits until Applied reaches index. It fails with ErrClosed or ctx's error.
func (m *Machine) WaitApplied(ctx context.Context, index uint64) error {
	for grown := m.advanced.Next(); m.Applied() < index; grown = m.advanced.Next() {
		if err := m.await(ctx, grown); err != nil {
			return err
		}
	}
	return nil
}

// await waits for a signal. It fails with ErrClosed or ctx's error.
func (m *Machine) await(ctx context.Context, signal <-chan struct{}) error {
	select {
	case <-signal:
		return nil
	case <-m.done:
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}
