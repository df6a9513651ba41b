package pinset

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
)

// Restore implements raft.FSM. It replaces the whole state with a snapshot. It writes the snapshot
// to table files next to the state and verifies them. The store then atomically ingests them and
// drops the old state. A crash leaves the old state or the new one, and readers see one or the
// other.
func (m *Machine) Restore(source io.ReadCloser) error {
	// raft closes source itself, and keeps its log if Restore fails.
	changed, err := m.restore(source)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("restore snapshot: %w", err)
	if changed || errors.Is(err, ErrDiverged) {
		m.fail(err)
	}
	return err
}

// restore does the work of Restore. The result changed reports whether it has started to replace
// the state, even if it then failed.
func (m *Machine) restore(source io.Reader) (changed bool, err error) {
	if err := m.fs.RemoveAll(m.scratch); err != nil {
		return false, err
	}
	if err := m.fs.MkdirAll(m.scratch, 0o700); err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, m.fs.RemoveAll(m.scratch)) }()
	if err := m.enter(); err != nil {
		return false, err
	}
	defer m.mu.RUnlock()
	files, err := m.writeTables(source)
	if err != nil {
		return false, err
	}
	m.restoreMu.Lock()
	defer m.restoreMu.Unlock()
	// End the open read snapshots, because their Pebble snapshots do not survive IngestAndExcise.
	m.endReadSnapshots(ErrReadSnapshotEnded)
	// This span covers every key space, so nothing of the old state remains.
	span := pebble.KeyRange{Start: []byte{0}, End: []byte{0xff}}
	if _, err := m.db.IngestAndExcise(context.Background(), files, nil, nil, span); err != nil {
		return true, fmt.Errorf("ingest tables: %w", err)
	}
	if err := m.load(); err != nil {
		return true, err
	}
	m.dirty.addAll()
	return true, nil
}

// writeTables writes the records of a snapshot to table files. It succeeds only if the whole
// snapshot is valid.
func (m *Machine) writeTables(source io.Reader) (files []string, err error) {
	s, err := newStreamReader(source)
	if err != nil {
		return nil, err
	}
	t := newTableWriter(m.Store, m.scratch)
	for {
		if err := m.interrupted(context.Background()); err != nil {
			return nil, errors.Join(err, t.finish())
		}
		key, value, err := s.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = t.add(key, value)
		}
		if err != nil {
			return nil, errors.Join(err, t.finish())
		}
	}
	if err := t.finish(); err != nil {
		return nil, err
	}
	if err := t.check(s.applied); err != nil {
		return nil, err
	}
	id, seq, index := m.clients.latest()
	if index > 0 && index <= s.applied && !t.clients.has(id, seq, index) {
		return nil, fmt.Errorf("%w: entry %d is not in the cluster's snapshot of entry %d", ErrDiverged,
			index, s.applied)
	}
	return t.files, nil
}

// RestoreIfBehind restores the newest snapshot if the state is older. That happens if the peer lost
// its state, or died between receiving a snapshot and restoring it. Call it before raft starts.
func (m *Machine) RestoreIfBehind(snaps raft.SnapshotStore) error {
	list, err := snaps.List()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	if len(list) == 0 {
		return nil
	}
	older, err := m.isOlderThanSnapshot(snaps, list[0].ID)
	if err != nil || !older {
		return err
	}
	_, source, err := snaps.Open(list[0].ID)
	if err != nil {
		return fmt.Errorf("open snapshot %s: %w", list[0].ID, err)
	}
	defer source.Close()
	if _, err := m.restore(source); err != nil {
		return fmt.Errorf("restore snapshot %s: %w", list[0].ID, err)
	}
	return nil
}

func (m *Machine) isOlderThanSnapshot(snaps raft.SnapshotStore, id string) (bool, error) {
	_, source, err := snaps.Open(id)
	if err != nil {
		return false, fmt.Errorf("open snapshot %s: %w", id, err)
	}
	defer source.Close()
	s, err := newStreamReader(source)
	if err != nil {
		return false, fmt.Errorf("snapshot %s: %w", id, err)
	}
	return m.Applied() < s.applied, nil
}
