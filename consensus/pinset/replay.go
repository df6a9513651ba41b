package pinset

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// A crash loses the unflushed part of the state. The log still has those entries, but raft replays
// them only when a leader says that they are committed. Some values are needed without a leader:
// see space.Space.Replayed. The machine therefore records the last entry that has changed one, and
// Replay applies the log up to that entry. raft hands over only committed entries, so the recorded
// entry and all earlier ones are committed.

const (
	// committedName is the file that names the last entry to replay, in the directory of the state.
	// Pebble and releases before 0.5 ignore it. It has the index and the term (8 bytes each), and
	// their CRC-32C (4 bytes), all big endian. It is overwritten in place, which needs no free space.
	committedName = "committed"
	committedLen  = 20
	// replayEntries is how many entries Replay applies at once.
	replayEntries = 64
)

// entryID identifies a log entry. Two logs with one entry in common are equal up to that entry.
type entryID struct{ index, term uint64 }

func (e entryID) encode() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, committedLen), e.index)
	b = binary.BigEndian.AppendUint64(b, e.term)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// readCommitted returns the entry in the file committedName, or zero if that file is missing or
// damaged.
func (s *Store) readCommitted() entryID {
	f, err := s.fs.Open(s.fs.PathJoin(s.dir, committedName))
	if err != nil {
		return entryID{}
	}
	defer f.Close()
	b := make([]byte, committedLen)
	if _, err := io.ReadFull(f, b); err != nil {
		return entryID{}
	}
	e := entryID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
	if string(e.encode()) != string(b) {
		return entryID{}
	}
	return e
}

// writeCommitted writes an entry's ID to the file committedName, and syncs it.
func (m *Machine) writeCommitted(e entryID) error {
	f, err := m.fs.OpenReadWrite(m.fs.PathJoin(m.dir, committedName), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(e.encode(), 0); err == nil {
		err = f.SyncData()
	}
	if err = errors.Join(err, f.Close()); err != nil || m.committedSynced {
		return err
	}
	// The first write may have created the file, so sync its directory once.
	dir, err := m.fs.OpenDir(m.dir)
	if err != nil {
		return err
	}
	err = errors.Join(dir.Sync(), dir.Close())
	m.committedSynced = err == nil
	return err
}

// makeDurable makes the state up to an applied entry survive a crash, even without a leader.
func (m *Machine) makeDurable(e entryID) error {
	// Replay must not overwrite the file committedName. The file names the last entry to replay,
	// which is needed again after a second crash.
	if m.replaying || m.writeCommitted(e) == nil {
		return nil
	}
	// The file committedName could not be written, probably because the disk is full. Flush the state
	// instead: Pebble retries a flush until there is free space.
	_, err := m.db.AsyncFlush()
	return err
}

// Replay applies the log entries that the state has lost in a crash, up to the entry that the file
// committedName names (see the top of this file). It applies nothing unless the log has an entry
// with that index and term. The parameter snapshot is the last index of raft's snapshot, which the
// state must already include. Call Replay before raft starts.
func (m *Machine) Replay(log raft.LogStore, snapshot uint64) error {
	goal := m.readCommitted()
	done := max(m.Applied(), snapshot)
	if goal.index <= done {
		return nil
	}
	var last raft.Log
	if err := log.GetLog(goal.index, &last); errors.Is(err, raft.ErrLogNotFound) ||
		err == nil && last.Term != goal.term {
		return nil
	} else if err != nil {
		return fmt.Errorf("replay entry %d: %w", goal.index, err)
	}
	m.replaying = true
	defer func() { m.replaying = false }()
	for done < goal.index && m.failure == nil {
		entries := make([]*raft.Log, min(replayEntries, goal.index-done))
		for i := range entries {
			done++
			entries[i] = new(raft.Log)
			if err := log.GetLog(done, entries[i]); err != nil {
				return fmt.Errorf("replay entry %d: %w", done, err)
			}
		}
		m.ApplyBatch(entries)
	}
	return m.failure
}
