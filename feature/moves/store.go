package moves

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/disk"
)

// maxKeptMoves is the number of moves to keep. Older finished ones are deleted.
const maxKeptMoves = 50

// file returns the path of a move's "list" or "problems" on this peer.
func (m *Moves) file(id, kind string) string { return filepath.Join(m.o.Dir, id+"."+kind) }

// saveList creates the folder for the files of moves, and stores a list unless it is empty.
func (m *Moves) saveList(id, list string) error {
	if err := os.MkdirAll(m.o.Dir, 0o700); err != nil {
		return err
	}
	if list == "" {
		return nil
	}
	return disk.WritePrivate(m.file(id, "list"), []byte(list))
}

// change commits an edit of a move's record. If the record does not exist, the edit gets a zero
// move.
func (m *Moves) change(ctx context.Context, id string,
	edit func(*move) error) (api.MoveStatus, error) {
	var edited move
	_, err := m.o.State.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		r, err := m.table.Get(ctx, id)
		if err != nil {
			return nil, err
		}
		if err := edit(&r.Value); err != nil {
			return nil, err
		}
		edited = r.Value
		return []pinset.Op{m.table.Set(r)}, nil
	}, consensus.CommitOptions{})
	if err != nil {
		return api.MoveStatus{}, err
	}
	return edited.status(), nil
}

// all returns the moves that this program can read, latest first, and logs the others.
func (m *Moves) all(ctx context.Context) ([]records.Record[move], error) {
	all, _, err := m.loadAll(ctx)
	return all, err
}

// loadAll returns the readable moves, latest first, and the IDs of the unreadable ones.
func (m *Moves) loadAll(ctx context.Context) (
	all []records.Record[move], unreadable []string, err error) {
	var faults error
	all, err = m.table.Readable(ctx, func(u records.UnreadableRecord) {
		unreadable = append(unreadable, u.ID)
		faults = errors.Join(faults, u.Err)
	})
	if err != nil {
		return nil, nil, err
	}
	slices.SortFunc(all, func(a, b records.Record[move]) int {
		return b.Value.Started.Compare(a.Value.Started)
	})
	m.logMu.Lock()
	defer m.logMu.Unlock()
	m.unreadable.Record(faults)
	return all, unreadable, nil
}

// cleanUp deletes old moves, and the files on this peer that no move needs.
func (m *Moves) cleanUp(ctx context.Context) error {
	m.cleanupMu.Lock()
	defer m.cleanupMu.Unlock()
	all, unreadable, err := m.loadAll(ctx)
	if err != nil {
		return err
	}
	var faults []error
	for _, r := range all[min(maxKeptMoves, len(all)):] {
		if r.Value.ended() {
			faults = append(faults, records.Commit(ctx, m.o.State, m.table.Delete(r)))
		}
	}
	faults = append(faults, m.removeFiles(all, unreadable))
	return errors.Join(faults...)
}

// removeFiles removes the files of deleted moves, and the lists of ended ones.
func (m *Moves) removeFiles(all []records.Record[move], unreadable []string) error {
	entries, err := os.ReadDir(m.o.Dir)
	if err != nil {
		return err
	}
	var faults []error
	for _, entry := range entries {
		id, kind, _ := strings.Cut(entry.Name(), ".")
		if slices.Contains(unreadable, id) {
			continue
		}
		i := slices.IndexFunc(all, func(r records.Record[move]) bool { return r.ID == id })
		if i < 0 || kind == "list" && all[i].Value.ended() {
			faults = append(faults, os.Remove(m.file(id, kind)))
		}
	}
	return errors.Join(faults...)
}
