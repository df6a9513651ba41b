package database

import (
	"errors"
	"io"
	"io/fs"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/underlay/underlay/internal/disk"
)

const (
	// retryEvery is the retry delay after a change fails on a full disk.
	retryEvery = time.Second
	// maxBuffered bounds the tables in memory, in bytes. Opening a database needs as much as the
	// previous process's logs hold.
	maxBuffered = 64 << 20
)

// queueingFS is the file system under one database. Pebble treats a failed write to its log or
// manifest as fatal, and cannot open a database without writing.
//
// When a change fails on a full or read-only disk, it and all later ones are queued in memory, and
// written in order once that works. If the process exits first, they are all lost, and the database
// reverts to a consistent earlier state. A close loses them too, and notes that on the volume.
// Compactions fail meanwhile, so memory stays bounded: Pebble stops accepting writes when it cannot
// flush.
type queueingFS struct {
	vfs.FS
	log    logger
	volume *disk.Volume

	mu       sync.RWMutex // held by changes; exclusive to modify the fields below
	queued   []func() error
	tables   map[string]*file // tables with queued writes, by path, because Pebble reads them
	buffered int              // total bytes of these tables

	closing chan struct{}
	retries sync.WaitGroup // the goroutine that retries
}

func newQueueingFS(below vfs.FS, log logger, volume *disk.Volume) *queueingFS {
	return &queueingFS{FS: Observe(below, volume), log: log, volume: volume,
		tables: make(map[string]*file), closing: make(chan struct{})}
}

// do makes a change, now or when there is space. Before a change is queued, do calls copyData,
// which copies any data that the caller may reuse.
func (q *queueingFS) do(change func() error, copyData func()) error {
	q.mu.RLock()
	if len(q.queued) == 0 {
		err := change()
		if !isUnwritable(err) {
			q.mu.RUnlock()
			return err
		}
	}
	q.mu.RUnlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	copyData()
	if len(q.queued) == 0 {
		q.log.log.Error("disk is full or read-only; changes wait in memory")
		q.retries.Go(q.retry)
	}
	q.queued = append(q.queued, change)
	return nil
}

// retry runs until the queue is empty, or the database is closed.
func (q *queueingFS) retry() {
	tick := time.NewTicker(retryEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			if q.flushQueue() {
				return
			}
		case <-q.closing:
			if !q.flushQueue() {
				q.volume.NoteUnsaved()
				q.log.log.Error("disk is full or read-only; the latest changes are not saved, and the " +
					"next start recovers them")
			}
			return
		}
	}
}

// flushQueue applies the queued changes, and reports whether none is left.
func (q *queueingFS) flushQueue() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.queued) > 0 {
		err := q.queued[0]()
		if isUnwritable(err) {
			return false
		}
		if err != nil {
			q.log.Fatalf("write late changes: %v", err)
		}
		q.queued = q.queued[1:]
	}
	q.queued = nil
	q.buffered = 0
	clear(q.tables) // open ones keep their copies
	q.log.log.Info("disk takes writes again; all changes are saved")
	return true
}

// Lock implements vfs.FS. Closing the lock signals that the database is closed.
func (q *queueingFS) Lock(name string) (io.Closer, error) {
	lock, err := q.FS.Lock(name)
	if err != nil {
		return nil, err
	}
	return closer(func() error {
		close(q.closing)
		q.retries.Wait()
		return lock.Close()
	}), nil
}

type closer func() error

func (c closer) Close() error { return c() }

// Pebble's write categories.
const (
	flushes     = "pebble-memtable-flush"
	compactions = "pebble-compaction"
)

// Create implements vfs.FS.
func (q *queueingFS) Create(name string, use vfs.DiskWriteCategory) (vfs.File, error) {
	if use == compactions || use == flushes {
		q.mu.RLock()
		refused := len(q.queued) > 0 && (use == compactions || q.buffered >= maxBuffered)
		q.mu.RUnlock()
		if refused {
			return nil, delayIfUnwritable(&fs.PathError{Op: "create", Path: name, Err: syscall.ENOSPC})
		}
	}
	if use == compactions {
		f, err := q.FS.Create(name, use)
		if err != nil {
			return nil, delayIfUnwritable(err)
		}
		return compactionFile{f}, nil
	}
	f := &file{disk: q, name: name, table: use == flushes}
	err := q.do(func() (err error) {
		f.File, err = q.FS.Create(name, use)
		return err
	}, func() { f.File = nil })
	return f, err
}

// ReuseForWrite implements vfs.FS.
func (q *queueingFS) ReuseForWrite(from, to string, use vfs.DiskWriteCategory) (vfs.File, error) {
	f := &file{disk: q, name: to}
	err := q.do(func() (err error) {
		f.File, err = q.FS.ReuseForWrite(from, to, use)
		return err
	}, func() { f.File = nil })
	return f, err
}

// Open implements vfs.FS.
func (q *queueingFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	q.mu.RLock()
	defer q.mu.RUnlock()
	if f := q.tables[name]; f != nil {
		return vfs.NewMemFile(f.content), nil
	}
	return q.FS.Open(name, options...)
}

// OpenDir implements vfs.FS.
func (q *queueingFS) OpenDir(name string) (vfs.File, error) {
	f, err := q.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return &file{File: f, disk: q, name: name}, nil
}

// Remove implements vfs.FS. A missing file is not an error.
func (q *queueingFS) Remove(name string) error {
	return q.do(func() error {
		if err := q.FS.Remove(name); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}, func() {})
}

// Rename implements vfs.FS.
func (q *queueingFS) Rename(from, to string) error {
	return q.do(func() error { return q.FS.Rename(from, to) }, func() {})
}

// Unwrap implements vfs.FS.
func (q *queueingFS) Unwrap() vfs.FS { return q.FS }
