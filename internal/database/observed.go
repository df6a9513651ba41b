package database

import (
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/underlay/underlay/internal/disk"
)

// observedFS reports the calls of a running database to a volume.
type observedFS struct {
	vfs.FS
	volume *disk.Volume
}

// Observe returns a file system that reports its reads, writes and syncs to volume.
func Observe(below vfs.FS, volume *disk.Volume) vfs.FS { return observedFS{below, volume} }

// Create implements vfs.FS.
func (o observedFS) Create(name string, use vfs.DiskWriteCategory) (vfs.File, error) {
	return o.openForWrites(func() (vfs.File, error) { return o.FS.Create(name, use) })
}

// ReuseForWrite implements vfs.FS.
func (o observedFS) ReuseForWrite(from, to string, use vfs.DiskWriteCategory) (vfs.File, error) {
	return o.openForWrites(func() (vfs.File, error) { return o.FS.ReuseForWrite(from, to, use) })
}

// OpenReadWrite implements vfs.FS.
func (o observedFS) OpenReadWrite(name string, use vfs.DiskWriteCategory,
	options ...vfs.OpenOption) (vfs.File, error) {
	return o.openForWrites(func() (vfs.File, error) {
		return o.FS.OpenReadWrite(name, use, options...)
	})
}

func (o observedFS) openForWrites(open func() (vfs.File, error)) (f vfs.File, err error) {
	err = o.volume.Write(func() error {
		f, err = open()
		return err
	})
	return o.observed(f, err)
}

// Open implements vfs.FS.
func (o observedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	defer o.volume.Begin().End()
	return o.observed(o.FS.Open(name, options...))
}

// OpenDir implements vfs.FS.
func (o observedFS) OpenDir(name string) (vfs.File, error) {
	defer o.volume.Begin().End()
	return o.observed(o.FS.OpenDir(name))
}

func (o observedFS) observed(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &observedFile{f, o.volume}, nil
}

// Remove implements vfs.FS.
func (o observedFS) Remove(name string) error {
	return o.volume.Write(func() error { return o.FS.Remove(name) })
}

// Rename implements vfs.FS.
func (o observedFS) Rename(from, to string) error {
	return o.volume.Write(func() error { return o.FS.Rename(from, to) })
}

// Unwrap implements vfs.FS.
func (o observedFS) Unwrap() vfs.FS { return o.FS }

type observedFile struct {
	vfs.File
	volume *disk.Volume
}

// ReadAt implements vfs.File.
func (f *observedFile) ReadAt(b []byte, at int64) (int, error) {
	return f.volume.ReadAt(f.File, b, at)
}

// Write implements vfs.File.
func (f *observedFile) Write(b []byte) (int, error) { return f.volume.Append(f.File, b) }

// WriteAt implements vfs.File.
func (f *observedFile) WriteAt(b []byte, at int64) (int, error) {
	return f.volume.Append(io.NewOffsetWriter(f.File, at), b)
}

// Preallocate implements vfs.File.
func (f *observedFile) Preallocate(offset, length int64) error {
	defer f.volume.Begin().End()
	return f.File.Preallocate(offset, length)
}

// Sync implements vfs.File.
func (f *observedFile) Sync() error { return f.volume.Sync(f.File.Sync) }

// SyncData implements vfs.File.
func (f *observedFile) SyncData() error { return f.volume.Sync(f.File.SyncData) }

// SyncTo implements vfs.File.
func (f *observedFile) SyncTo(length int64) (complete bool, err error) {
	defer f.volume.Begin().End()
	return f.File.SyncTo(length)
}
