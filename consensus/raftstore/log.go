package raftstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/underlay/underlay/internal/disk"
)

// ErrCorrupt: stored bytes fail their checks.
var ErrCorrupt = disk.ErrCorrupt

// Options configure OpenLog. All but Volume are required.
type Options struct {
	// Dir holds the files of the log. OpenLog creates it if needed.
	Dir string
	// SegmentBytes is the size of these files.
	SegmentBytes int
	// Logger receives raft-wal's log lines.
	Logger hclog.Logger
	// Fatal is called, after Arm, when a write has failed or a stored entry is damaged. It should exit
	// the process, because the log refuses all writes afterwards.
	Fatal func(error)
	// HasSpace reports whether the disk has space. After a write that failed on a full disk, the log
	// is repaired only when there is free space.
	HasSpace func() bool
	// Volume observes the reads, writes and syncs.
	Volume *disk.Volume

	vfs types.VFS // the file system of the log; nil: the real one
}

// Log is raft's log and stable store. Every entry carries a checksum.
type Log struct {
	opts        Options
	meta        *meta
	mark        *endMarker
	last        atomic.Uint64 // last entry whose write was reported as successful
	needsRepair atomic.Bool   // a write failed on a full disk
	armed       atomic.Bool

	writeMu sync.Mutex // serializes writes, so that last is right

	mu     sync.RWMutex // guards wal and closed
	wal    *wal.WAL
	closed bool

	failMu sync.Mutex
	failed error // the first failure, which is final
}

var (
	_ raft.LogStore          = (*Log)(nil)
	_ raft.StableStore       = (*Log)(nil)
	_ raft.MonotonicLogStore = (*Log)(nil)
)

// OpenLog opens or creates a log. The caller must call Close.
func OpenLog(o Options) (*Log, error) {
	if err := os.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create log directory: %w", err)
	}
	l := &Log{opts: o, meta: newMeta(o.Dir)}
	var err error
	l.wal, err = l.open()
	if err != nil {
		return nil, disk.CorruptionOf(err)
	}
	l.mark, err = openEndMarker(filepath.Join(o.Dir, markName))
	if err != nil {
		return nil, errors.Join(err, l.wal.Close())
	}
	last, err := l.wal.LastIndex()
	if known := l.mark.at.Load(); err == nil && last < known {
		err = fmt.Errorf("%w: it ends at entry %d instead of %d", ErrCorrupt, last, known)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open raft log in %s: %w", o.Dir, err), l.Close())
	}
	l.last.Store(last)
	return l, nil
}

func (l *Log) open() (*wal.WAL, error) {
	if err := l.meta.removeUnallocated(); err != nil {
		return nil, fmt.Errorf("open raft log in %s: %w", l.opts.Dir, err)
	}
	if err := l.unsealTail(); err != nil && !isFull(err) { // the first append retries on a full disk
		return nil, fmt.Errorf("open raft log in %s: %w", l.opts.Dir, err)
	}
	files := &shortReadFiles{VFS: l.files()}
	w, err := wal.Open(l.opts.Dir,
		wal.WithLogger(l.opts.Logger), wal.WithSegmentSize(l.opts.SegmentBytes),
		wal.WithMetaStore(l.meta),
		wal.WithSegmentFiler(segment.NewFiler(l.opts.Dir, files)))
	if err != nil {
		return nil, fmt.Errorf("open raft log in %s: %w", l.opts.Dir, err)
	}
	files.enabled.Store(true)
	return w, nil
}

// files gives access to raft-wal's files.
func (l *Log) files() types.VFS {
	below := l.opts.vfs
	if below == nil {
		below = zeroedFiles{fs.New()}
	}
	return countedFiles{below, l.opts.Volume}
}

// Arm makes later failures fatal. Until then, they are returned to the caller that starts raft.
func (l *Log) Arm() { l.armed.Store(true) }

// Close closes the files. raft must have stopped. It may be called twice.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	if err := errors.Join(l.wal.Close(), l.mark.close()); err != nil {
		return fmt.Errorf("close raft log in %s: %w", l.opts.Dir, err)
	}
	return nil
}

// IsMonotonic implements raft.MonotonicLogStore.
func (l *Log) IsMonotonic() bool { return true }

// FirstIndex implements raft.LogStore.
func (l *Log) FirstIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.wal.FirstIndex()
}

// LastIndex implements raft.LogStore.
func (l *Log) LastIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.wal.LastIndex()
}

// GetLog implements raft.LogStore. A damaged entry is fatal. Upstream: raft's setNewLogs would fail
// forever for the follower that needs the entry, and processLogs would panic without naming the
// file.
func (l *Log) GetLog(index uint64, out *raft.Log) error {
	defer l.opts.Volume.Begin().End()
	l.mu.RLock()
	defer l.mu.RUnlock()
	err := l.wal.GetLog(index, out)
	if errors.Is(err, wal.ErrNotFound) {
		if !l.holds(index) {
			return raft.ErrLogNotFound
		}
		err = l.wal.GetLog(index, out) // appended meanwhile, or damaged
	}
	if err == nil {
		err = stripChecksum(index, out)
	}
	switch {
	case err == nil, errors.Is(err, wal.ErrClosed):
		return err
	default:
		return l.fail(fmt.Errorf("read raft log: file %s: entry %d: %w: %w", l.segmentOf(index), index,
			ErrCorrupt, err))
	}
}

func (l *Log) holds(index uint64) bool {
	first, err := l.wal.FirstIndex()
	if err != nil {
		return false
	}
	last, err := l.wal.LastIndex()
	return err == nil && first > 0 && index >= first && index <= last
}

// segmentOf returns the path of the file that should hold an entry.
func (l *Log) segmentOf(index uint64) string {
	name := l.opts.Dir
	files, _ := list(l.opts.Dir, walSuffix)
	for _, f := range files {
		var base, id uint64
		if _, err := fmt.Sscanf(filepath.Base(f), "%020d-%016x.wal", &base, &id); err == nil &&
			base <= index {
			name = f
		}
	}
	return name
}

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	sealed := make([]*raft.Log, len(entries))
	for i, e := range entries {
		sealed[i] = withChecksum(e)
	}
	return l.write("append to", func(w *wal.WAL) error {
		if err := w.StoreLogs(sealed); err != nil || len(entries) == 0 {
			return err
		}
		return l.mark.set(entries[len(entries)-1].Index)
	})
}

// DeleteRange implements raft.LogStore.
func (l *Log) DeleteRange(first, last uint64) error {
	return l.write("delete from", func(w *wal.WAL) error {
		if last >= l.mark.at.Load() {
			if err := l.mark.clear(); err != nil {
				return err
			}
		}
		return l.deleteRange(w, first, last)
	})
}

// write changes the log. If an earlier write failed on a full disk, it first repairs the log.
func (l *Log) write(action string, f func(*wal.WAL) error) error {
	defer l.opts.Volume.Begin().End()
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if err := l.failure(); err != nil {
		return err
	}
	if l.needsRepair.Load() {
		if err := l.repair(); err != nil {
			return err
		}
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	err := f(l.wal)
	if err == nil {
		last, err := l.wal.LastIndex()
		if err != nil {
			return err
		}
		l.last.Store(last)
		return nil
	}
	err = fmt.Errorf("%s raft log in %s: %w", action, l.opts.Dir, err)
	switch {
	case errors.Is(err, wal.ErrClosed):
		return err
	case isFull(err), errors.Is(err, wal.ErrSealed):
		// Upstream: raft-wal's runRotate only logs its failure to create the next file. Later appends
		// then fail with ErrSealed. The repair determines the cause.
		l.needsRepair.Store(true)
		return err
	default:
		return l.fail(err)
	}
}

// repair reopens the log after a write that failed half-way on a full disk, and drops the remains
// of that write. Readers use the old log until then. Upstream: raft-wal never retries a failed
// rotation, and its Open may recover entries whose append has returned an error.
func (l *Log) repair() error {
	if !l.opts.HasSpace() {
		return fmt.Errorf("write raft log in %s: %w", l.opts.Dir, syscall.ENOSPC)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return wal.ErrClosed
	}
	if !l.needsRepair.Load() {
		return nil
	}
	fresh, err := l.open()
	if err != nil {
		if isFull(err) {
			return err
		}
		return l.fail(err)
	}
	want := l.last.Load()
	last, err := fresh.LastIndex()
	if err == nil && last > want {
		err = fresh.DeleteRange(want+1, last)
	} else if err == nil && last < want {
		err = fmt.Errorf("%w: ends at entry %d instead of %d", ErrCorrupt, last, want)
	}
	if err != nil {
		err = errors.Join(fmt.Errorf("repair raft log in %s: %w", l.opts.Dir, err), fresh.Close())
		if isFull(err) {
			return err
		}
		return l.fail(err)
	}
	old := l.wal
	l.wal = fresh
	l.needsRepair.Store(false)
	if err := old.Close(); err != nil {
		l.opts.Logger.Warn("could not close the log that was repaired", "error", err)
	}
	return nil
}

// fail records the first failure permanently and, after Arm, reports it.
func (l *Log) fail(err error) error {
	l.failMu.Lock()
	first := l.failed == nil
	if first {
		l.failed = err
	}
	l.failMu.Unlock()
	if first && l.armed.Load() {
		l.opts.Fatal(err)
	}
	return err
}

func (l *Log) failure() error {
	l.failMu.Lock()
	defer l.failMu.Unlock()
	return l.failed
}

// isFull reports whether an error means that the disk is full.
func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
