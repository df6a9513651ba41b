package packs

import (
	"errors"
	"fmt"
	"os"
	"runtime"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/disk"
)

// Sync returns when every block that was put before is on the disk. Concurrent callers share one
// sync. The index is not synced, because Open recovers missing entries from the packs.
func (s *Store) Sync() error { return s.sync(false) }

// sync implements Sync. In the background it leaves the error of a lost pack to the next Sync.
func (s *Store) sync(inBackground bool) error {
	s.mu.Lock()
	goal := s.written
	s.mu.Unlock()
	s.syncMu.Lock()
	defer s.syncMu.Unlock()
	if lost := s.unreported; lost != nil && !inBackground {
		s.unreported = nil
		return errors.Join(s.failure(), lost)
	}
	if err := s.failure(); err != nil || s.synced >= goal {
		return err
	}
	runtime.Gosched() // so that blocks of runnable goroutines share this sync
	s.mu.Lock()
	upTo := s.written
	fresh := s.dirDirty
	ends := make(map[*pack]int64, len(s.dirty))
	for p := range s.dirty {
		ends[p] = p.end
	}
	clear(s.dirty)
	s.dirDirty = false
	s.mu.Unlock()
	var lost error
	for p := range ends {
		err := s.syncFile(s.path(p.number, p.class))
		if errors.Is(err, os.ErrNotExist) {
			lost = errors.Join(lost, s.handleMissingPack(p, err))
		} else if err != nil {
			return s.fail(err)
		}
	}
	if fresh {
		if err := s.syncFile(s.opts.Dir); err != nil {
			return s.fail(err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, end := range ends {
		p.synced = max(p.synced, end)
	}
	if lost != nil {
		if inBackground {
			s.unreported = lost
		}
		return lost
	}
	s.synced = upTo
	return s.noteSynced(ends)
}

// handleMissingPack handles a pack whose file is gone. It returns an error if unsynced blocks were
// lost.
func (s *Store) handleMissingPack(p *pack, cause error) error {
	s.mu.Lock()
	// Otherwise the store has removed it, or its blocks were synced.
	unsafe := s.packs[p.number] == p && p.synced < p.end
	s.mu.Unlock()
	err := s.markPackLost(p.number, cause)
	if unsafe {
		err = errors.Join(fmt.Errorf("sync blocks: %w", cause), err)
	}
	return err
}

// noteSynced records in the index which full packs are on the disk, so that crash recovery can skip
// them. Close records this separately. The caller holds mu.
func (s *Store) noteSynced(ends map[*pack]int64) error {
	err := s.change(func(db *database.DB) error {
		b := db.NewBatch()
		defer b.Close()
		for p := range ends {
			if s.packs[p.number] != p || s.writerOf(p) != nil {
				continue
			}
			if err := b.Set(packKey(p.number), p.encode(), nil); err != nil {
				return err
			}
		}
		if b.Empty() {
			return nil
		}
		return b.Commit(pebble.NoSync)
	})
	if errors.Is(err, ErrClosed) {
		return nil
	}
	return err
}

// fail makes the store refuse all later writes.
func (s *Store) fail(err error) error {
	err = fmt.Errorf("%w: %w", ErrFailed, err)
	s.failed.CompareAndSwap(nil, &err)
	return s.failure()
}

// syncFile syncs a file or directory.
func (s *Store) syncFile(path string) error {
	return s.opts.Volume.Sync(func() error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(disk.SyncData(f), f.Close())
	})
}
