package raftstore

import (
	"os"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"

	"github.com/underlay/underlay/internal/disk"
)

// zeroAhead is how many bytes of zeros are written beyond the end of the log at a time.
const zeroAhead = 256 << 10

// zeroedFiles are raft-wal's real files, with cheaper syncs.
//
// raft-wal preallocates each file, but the file system still records in its journal which pages
// have been written, and when. A sync then flushes the device twice. These files write zeros ahead
// of the entries, so that most appends overwrite pages and a sync of the data alone is enough.
type zeroedFiles struct{ *fs.FS }

// Create implements types.VFS.
func (z zeroedFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := z.FS.Create(dir, name, size)
	if err != nil {
		return nil, err
	}
	return &zeroedFile{WritableFile: f, file: &f.(*fs.File).File, size: int64(size), isNew: true}, nil
}

// OpenWriter implements types.VFS.
func (z zeroedFiles) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := z.FS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	file := f.(*os.File)
	info, err := file.Stat()
	if err != nil {
		_ = f.Close() // nothing was written
		return nil, err
	}
	return &zeroedFile{WritableFile: f, file: file, size: info.Size()}, nil
}

// zeroedFile is a file of the log that takes appends. raft-wal writes it from one goroutine at a
// time, and no valid entry follows the bytes of a write.
type zeroedFile struct {
	types.WritableFile
	file    *os.File
	size    int64 // the preallocated size, which zeros never exceed
	written int64 // the pages up to this offset have been written
	isNew   bool  // the file's name is not yet synced
}

// WriteAt implements types.WritableFile.
func (f *zeroedFile) WriteAt(p []byte, at int64) (int, error) {
	n, err := f.WritableFile.WriteAt(p, at)
	end := at + int64(n)
	if err == nil && end > f.written && end < f.size {
		f.written = min(end+zeroAhead, f.size)
		// The log is valid without the zeros, and the next sync reports a failing disk.
		_, _ = f.WritableFile.WriteAt(make([]byte, f.written-end), end)
	}
	return n, err
}

// Sync implements types.WritableFile. The first sync of a new file also syncs its directory.
func (f *zeroedFile) Sync() error {
	if f.isNew {
		f.isNew = false
		return f.WritableFile.Sync()
	}
	return disk.SyncData(f.file)
}
