package pinset

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// Options configure Open. All but FS and CacheBytes are required.
type Options struct {
	// FS holds Dir and Scratch (the operating system's files).
	FS vfs.FS
	// Dir holds the state. Open creates it if needed. No other Machine may use it.
	Dir string
	// Scratch is a path beside Dir, on the same file system. Restores create and delete a directory
	// there.
	Scratch string
	// CacheBytes is the size of the block cache (Pebble's default).
	CacheBytes int64
	// Logger receives Pebble's log lines.
	Logger *slog.Logger
	// Fatal is called when entries can no longer be applied. It should end the process, because the
	// machine refuses all work afterwards.
	Fatal func(error)
	// Closing Done ends waits for changes and for the applied index.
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

	applied appliedIndex
	dirty   *dirtySet
	spaces  *spaces

	// Only raft's goroutine uses these.
	clients *clientTable
	count   uint64 // pins
	kept    uint64 // events on disk
	broken  error  // why this machine stopped applying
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
		dirty: newDirtySet(), spaces: newSpaces(),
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
	index, err := m.number(metaApplied)
	if err != nil {
		return err
	}
	if m.count, err = m.number(metaCount); err != nil {
		return err
	}
	if m.clients, err = m.loadClients(); err != nil {
		return err
	}
	if m.kept, err = m.countEvents(); err != nil {
		return err
	}
	m.spaces.changedAll(index)
	m.applied.set(index)
	return nil
}

// fail stops the machine for good. If it skipped an entry that the others apply, this peer's pinset
// would silently differ from theirs.
func (m *Machine) fail(err error) {
	m.broken = err
	m.fatal(err)
}
