package raftstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// copySlack is the free space in the copy of a file, so that copying does not seal it again.
const copySlack = 64 << 10

// unsealTail replaces the last file of the log with a copy that takes appends, if it is sealed.
//
// Upstream: raft-wal's Append seals a full file, and runRotate then adds the next one to the meta
// store. A crash or a full disk in between leaves a sealed file at the end. Open does not finish
// the rotation, so every later append fails with ErrSealed. The seal itself may be incomplete, so
// the file cannot be listed as sealed.
func (l *Log) unsealTail() error {
	state, err := l.meta.Load(l.opts.Dir)
	if err != nil || len(state.Segments) == 0 {
		return err
	}
	last := len(state.Segments) - 1
	tail := state.Segments[last]
	files := segment.NewFiler(l.opts.Dir, l.files())
	from, err := files.RecoverTail(tail)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // raft-wal creates the missing file
	}
	if err != nil {
		return err
	}
	defer from.Close()
	if sealed, _, err := from.Sealed(); err != nil || !sealed {
		return err
	}
	stat, err := os.Stat(filepath.Join(l.opts.Dir, segment.FileName(tail)))
	if err != nil {
		return err
	}
	entries, err := readEntries(from, tail.MinIndex)
	if err != nil {
		return fmt.Errorf("read %s: %w", segment.FileName(tail), err)
	}
	tail.ID = state.NextSegmentID
	tail.BaseIndex = tail.MinIndex
	indexBytes := 4 * len(entries) // a torn seal may be missing its index
	tail.SizeLimit = uint32(stat.Size()) + uint32(indexBytes) + copySlack
	if err := writeSegment(files, tail, entries); err != nil {
		return fmt.Errorf("write %s: %w", segment.FileName(tail), err)
	}
	state.Segments = append(slices.Clone(state.Segments[:last]), tail)
	state.NextSegmentID++
	return l.meta.CommitState(state) // raft-wal deletes the old file, which is no longer listed
}

// deleteRange removes entries. If removing the newest ones fails on a full disk, it restores the
// list of files in the meta store. Upstream: raft-wal's mutateStateLocked commits the shorter list
// before it creates the new last file, and does not roll back. raft sees the error, and still
// relies on the longer log.
func (l *Log) deleteRange(w *wal.WAL, first, last uint64) error {
	oldest, err := w.FirstIndex()
	if err != nil {
		return err
	}
	before, err := l.meta.Load(l.opts.Dir)
	if err != nil {
		return err
	}
	failure := w.DeleteRange(first, last)
	if first <= oldest || !isFull(failure) {
		return failure
	}
	now, err := l.meta.Load(l.opts.Dir)
	if err != nil {
		return err
	}
	now.Segments = before.Segments
	return errors.Join(failure, l.meta.CommitState(now))
}

// readEntries returns the complete entries of the last file, from an index on.
func readEntries(from types.SegmentWriter, first uint64) ([]types.LogEntry, error) {
	var entries []types.LogEntry
	for index := first; index <= from.LastIndex(); index++ {
		data, err := from.GetLog(index)
		if err != nil {
			return nil, err
		}
		entries = append(entries, types.LogEntry{Index: index, Data: slices.Clone(data.Bs)})
		data.Close()
	}
	return entries, nil
}

// writeSegment creates a file of the log with its entries, and syncs it.
func writeSegment(files *segment.Filer, info types.SegmentInfo, entries []types.LogEntry) error {
	// An earlier attempt may have left a partial file.
	if err := files.Delete(info.BaseIndex, info.ID); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	to, err := files.Create(info)
	if err != nil {
		return err
	}
	return errors.Join(to.Append(entries), to.Close())
}
