package raftstore

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/underlay/underlay/test/testkit"
)

// sealTail appends until the last file is sealed and the disk has no free space for the next one.
// It returns the list of files from before the seal, and the last stored entry.
func sealTail(t *testing.T, l *Log, d *testDisk) (before types.PersistentState, stored uint64) {
	t.Helper()
	testkit.Must(t, appendEntries(l, 1, 100))
	full := error(syscall.ENOSPC)
	d.create.Store(&full)
	for stored = 100; appendEntries(l, stored+1, stored+1) == nil; stored++ {
	}
	d.create.Store(nil)
	before, err := l.meta.Load("")
	if err != nil {
		t.Fatal(err)
	}
	before.Segments = before.Segments[:len(before.Segments)-1]
	tail := &before.Segments[len(before.Segments)-1]
	*tail = types.SegmentInfo{ID: tail.ID, BaseIndex: tail.BaseIndex, MinIndex: tail.MinIndex,
		Codec: tail.Codec, CreateTime: tail.CreateTime, SizeLimit: tail.SizeLimit}
	return before, stored
}

// A process may end after a file is sealed and before the next one is listed, or in the middle of
// the sealing write. The log keeps its entries, and takes appends again.
func TestSealedTailTakesAppends(t *testing.T) {
	for name, torn := range map[string]bool{"complete seal": false, "torn seal": true} {
		t.Run(name, func(t *testing.T) {
			dir, d := t.TempDir(), newDisk()
			l, _ := testLog(t, dir, d)
			before, stored := sealTail(t, l, d)
			if torn { // the sealing write was never acknowledged
				stored--
				tearEnd(t, filepath.Join(dir, segment.FileName(before.Segments[len(before.Segments)-1])))
			}
			testkit.Must(t, errors.Join(l.meta.CommitState(before), l.mark.clear(), l.Close()))

			l, fatal := testLog(t, dir, nil)
			testkit.Must(t, appendEntries(l, stored+1, stored+200))
			testkit.Must(t, l.Close())
			l, _ = testLog(t, dir, nil)
			if err := readAll(l, 1, stored+200); err != nil || len(*fatal) > 0 {
				t.Errorf("read the log: %v; fatal: %v", err, *fatal)
			}
		})
	}
}

// tearEnd zeroes the last frame of a file, which commits its last write.
func tearEnd(t *testing.T, path string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	const frame = 8 // frames are aligned to this size
	end := len(bytes.TrimRight(data, "\x00"))
	clear(data[(end-1)/frame*frame:])
	testkit.Must(t, os.WriteFile(path, data, 0o600))
}

// Removing the last entries needs a new file. If the disk has no free space for it, the log is as
// before.
func TestTruncationOnAFullDisk(t *testing.T) {
	dir, d := t.TempDir(), newDisk()
	l, fatal := testLog(t, dir, d)
	testkit.Must(t, appendEntries(l, 1, 100))
	for _, first := range []uint64{100, 20} { // within the last file, and before it
		full := error(syscall.ENOSPC)
		d.create.Store(&full)
		if err := l.DeleteRange(first, 100); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("remove entries from %d on without room: %v", first, err)
		}
		d.create.Store(nil)
		err := errors.Join(appendEntries(l, 101, 101), readAll(l, 1, 101), l.DeleteRange(first, 101),
			appendEntries(l, first, 100), readAll(l, 1, 100))
		if err != nil || len(*fatal) > 0 {
			t.Fatalf("after room has returned: %v; fatal: %v", err, *fatal)
		}
	}
}
