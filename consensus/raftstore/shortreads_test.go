package raftstore

import (
	"bytes"
	"testing"

	"github.com/hashicorp/raft"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"

	"github.com/underlay/underlay/test/testkit"
)

// meteredFiles counts the bytes that are requested from sealed files.
type meteredFiles struct {
	types.VFS
	requested int
}

// OpenReader implements types.VFS.
func (m *meteredFiles) OpenReader(dir, name string) (types.ReadableFile, error) {
	f, err := m.VFS.OpenReader(dir, name)
	return meteredFile{f, m}, err
}

type meteredFile struct {
	types.ReadableFile
	files *meteredFiles
}

// ReadAt implements io.ReaderAt.
func (f meteredFile) ReadAt(p []byte, at int64) (int, error) {
	f.files.requested += len(p)
	return f.ReadableFile.ReadAt(p, at)
}

func TestSmallEntriesNeedSmallReads(t *testing.T) {
	const entries = 200
	dir, files := t.TempDir(), &meteredFiles{VFS: walfs.New()}
	l, _ := testLog(t, dir, nil)
	testkit.Must(t, appendEntries(l, 1, entries))
	testkit.Must(t, l.Close())
	l, _ = testLog(t, dir, &testDisk{VFS: files})
	testkit.Must(t, readAll(l, 1, entries))
	if each := files.requested / entries; each == 0 || each > 2*shortReadBytes {
		t.Errorf("%d bytes were read for each entry", each)
	}
}

// An entry, or the last append, may be exactly as long as raft-wal's first read of an entry.
func TestEntriesAroundTheSizeOfARead(t *testing.T) {
	o := Options{Dir: t.TempDir(), SegmentBytes: 1 << 20, Logger: discard()}
	var last raft.Log
	for size := walReadBytes - 64; size <= walReadBytes; size++ {
		l, err := OpenLog(o)
		testkit.Must(t, err)
		if last.Index > 0 {
			var read raft.Log
			if err := l.GetLog(last.Index, &read); err != nil || !bytes.Equal(read.Data, last.Data) {
				t.Errorf("an entry of %d bytes reads as %d: %v", len(last.Data), len(read.Data), err)
			}
		}
		last = raft.Log{Index: last.Index + 1, Term: 1, Data: bytes.Repeat([]byte{byte(size)}, size)}
		testkit.Must(t, l.StoreLog(&last))
		testkit.Must(t, l.Close())
	}
}
