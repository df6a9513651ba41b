package raftstore

import (
	"bytes"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft-wal/types"
)

const (
	// walReadBytes is how much raft-wal reads for any entry.
	walReadBytes = 64 << 10
	// shortReadBytes is how much shortReadFiles reads instead.
	shortReadBytes = 1 << 10
	// entryFrame begins the frame of each entry. No entry itself begins with these bytes.
	entryFrame = "\x01\x00\x00\x00"
)

// shortReadFiles are raft-wal's files, with cheaper reads of small entries.
//
// Upstream: raft-wal's readFrame reads 64 KiB for each entry, which is gigabytes for a long log of
// small entries. It accepts a short read with io.EOF, and reads again if the entry is longer.
type shortReadFiles struct {
	types.VFS
	// enabled is set when raft-wal has opened the log. Before that, it reads the whole last append,
	// which also begins with a frame and may have the same size.
	enabled atomic.Bool
}

// OpenReader implements types.VFS.
func (s *shortReadFiles) OpenReader(dir, name string) (types.ReadableFile, error) {
	f, err := s.VFS.OpenReader(dir, name)
	if err != nil {
		return nil, err
	}
	return shortReadSealedFile{f, s}, nil
}

// Create implements types.VFS.
func (s *shortReadFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	return s.wrap(s.VFS.Create(dir, name, size))
}

// OpenWriter implements types.VFS.
func (s *shortReadFiles) OpenWriter(dir, name string) (types.WritableFile, error) {
	return s.wrap(s.VFS.OpenWriter(dir, name))
}

func (s *shortReadFiles) wrap(f types.WritableFile, err error) (types.WritableFile, error) {
	if err != nil {
		return nil, err
	}
	return shortReadTailFile{f, s}, nil
}

// readAt reads from a file. It shortens raft-wal's first read of an entry, and no other read.
func (s *shortReadFiles) readAt(f io.ReaderAt, p []byte, at int64) (int, error) {
	if len(p) == walReadBytes && s.enabled.Load() {
		n, err := f.ReadAt(p[:shortReadBytes], at)
		if err != nil {
			return n, err
		}
		if bytes.HasPrefix(p, []byte(entryFrame)) {
			return n, io.EOF
		}
	}
	return f.ReadAt(p, at)
}

type shortReadSealedFile struct {
	types.ReadableFile
	files *shortReadFiles
}

// ReadAt implements io.ReaderAt.
func (f shortReadSealedFile) ReadAt(p []byte, at int64) (int, error) {
	return f.files.readAt(f.ReadableFile, p, at)
}

type shortReadTailFile struct {
	types.WritableFile
	files *shortReadFiles
}

// ReadAt implements io.ReaderAt.
func (f shortReadTailFile) ReadAt(p []byte, at int64) (int, error) {
	return f.files.readAt(f.WritableFile, p, at)
}
