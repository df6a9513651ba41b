package database

import (
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// file is a file or directory whose changes may be queued while the disk is full. One goroutine at
// a time changes it, and it is never read.
type file struct {
	vfs.File // nil until it is created; guarded by disk.mu
	disk     *queueingFS
	name     string
	table    bool
	size     int64
	content  []byte // only for a table with queued writes
}

// Write implements vfs.File.
func (f *file) Write(b []byte) (int, error) {
	rest := b
	err := f.disk.do(func() error {
		n, err := f.File.Write(rest)
		rest = rest[n:]
		return err
	}, func() {
		rest = slices.Clone(rest)
		if f.table {
			f.buffer(b)
		}
	})
	if err != nil {
		return 0, err
	}
	f.size += int64(len(b))
	return len(b), nil
}

// buffer appends b to the in-memory copy of a table with queued writes. The caller holds disk.mu.
func (f *file) buffer(b []byte) {
	d := f.disk
	if d.tables[f.name] != f {
		d.tables[f.name] = f
		f.content = make([]byte, f.size)
		if f.size > 0 {
			if _, err := f.ReadAt(f.content, 0); err != nil {
				d.log.Fatalf("read %s: %v", f.name, err)
			}
		}
	}
	f.content = append(f.content, b...)
	d.buffered += len(b)
}

// Sync implements vfs.File. While the disk is full it promises nothing.
func (f *file) Sync() error { return f.sync(vfs.File.Sync) }

// SyncData implements vfs.File, with the same caveat.
func (f *file) SyncData() error { return f.sync(vfs.File.SyncData) }

func (f *file) sync(how func(vfs.File) error) error {
	return f.disk.do(func() error {
		if err := how(f.File); err != nil {
			// Never retried, even for lack of space: the contents of the disk are unknown now.
			return fmt.Errorf("sync %s: %v", f.name, err)
		}
		return nil
	}, func() {})
}

// Close implements vfs.File.
func (f *file) Close() error { return f.disk.do(func() error { return f.File.Close() }, func() {}) }

// SyncTo implements vfs.File.
func (f *file) SyncTo(length int64) (complete bool, err error) {
	f.disk.mu.RLock()
	defer f.disk.mu.RUnlock()
	if len(f.disk.queued) > 0 {
		return false, nil
	}
	return f.File.SyncTo(length)
}

// Preallocate implements vfs.File.
func (f *file) Preallocate(offset, length int64) error {
	f.disk.mu.RLock()
	defer f.disk.mu.RUnlock()
	if len(f.disk.queued) > 0 {
		return nil
	}
	return f.File.Preallocate(offset, length)
}

// Fd implements vfs.File.
func (f *file) Fd() uintptr {
	f.disk.mu.RLock()
	defer f.disk.mu.RUnlock()
	if f.File == nil {
		return vfs.InvalidFd
	}
	return f.File.Fd()
}

// Stat implements vfs.File.
func (f *file) Stat() (vfs.FileInfo, error) {
	f.disk.mu.RLock()
	defer f.disk.mu.RUnlock()
	if f.File == nil {
		return vfs.NewMemFile(nil).Stat()
	}
	return f.File.Stat()
}

// compactionFile is written by a compaction. Its writes fail when the disk is full.
type compactionFile struct{ vfs.File }

// Write implements vfs.File.
func (f compactionFile) Write(b []byte) (int, error) {
	n, err := f.File.Write(b)
	return n, delayIfUnwritable(err)
}

// delayIfUnwritable delays the error of an unwritable disk, because Pebble retries immediately.
func delayIfUnwritable(err error) error {
	if isUnwritable(err) {
		time.Sleep(retryEvery)
	}
	return err
}
