package packs

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/internal/database"
)

// This file lets the tier change a pack in one step with the files and the index.

// lock locks mu for the tier.
func (s *Store) lock() (locked lockedStore, unlock func()) {
	s.mu.Lock()
	return storeUnderLock{s}, s.mu.Unlock
}

// storeUnderLock implements lockedStore. Its creator holds mu.
type storeUnderLock struct{ store *Store }

func (l storeUnderLock) fileOf(number uint32) (record packRecord, exists bool) {
	p := l.store.packs[number]
	if p == nil {
		return packRecord{}, false
	}
	return p.packRecord, true
}

func (l storeUnderLock) fileBytes() (kept, waiting int64) {
	for _, p := range l.store.packs {
		if p.class == Kept {
			kept += p.end
		}
		if l.store.awaitsUpload(p) {
			waiting += p.end
		}
	}
	return kept, waiting
}

func (l storeUnderLock) forgetFile(number uint32) { l.store.forgetFile(number) }

func (l storeUnderLock) saveRecords(how *pebble.WriteOptions, numbers ...uint32) error {
	return l.store.change(func(db *database.DB) error {
		b := db.NewBatch()
		defer b.Close()
		for _, number := range numbers {
			if err := l.store.setRecords(b, number); err != nil {
				return err
			}
		}
		if b.Empty() {
			return nil
		}
		return b.Commit(how)
	})
}

func (l storeUnderLock) deleteRecords(number uint32) error {
	return l.store.change(func(db *database.DB) error {
		if l.store.packs[number] == nil {
			if err := db.Delete(packKey(number), pebble.NoSync); err != nil {
				return err
			}
		}
		return db.Delete(coldKey(number), pebble.NoSync)
	})
}

// setRecords adds the records of a local or cold pack to a batch. The caller holds mu.
func (s *Store) setRecords(b database.Batch, number uint32) error {
	record, _ := s.recordOf(number)
	if err := b.Set(packKey(number), record.encode(), nil); err != nil {
		return err
	}
	return s.cold.entry(number).setColdRecord(b)
}

// newPackNumber returns a number for a pack that will have no file.
func (s *Store) newPackNumber() uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next++
	return s.next - 1
}

// noteColdLoss counts a loss. It takes no lock.
func (s *Store) noteColdLoss(l coldLoss) {
	if l.doubted {
		s.losses.listed.Add(1)
	}
	if l.absent > 0 {
		s.reportDamage(s.opts.Cold.Place.String(), fmt.Errorf("%d cold packs are missing", l.absent))
	}
	if l.discarded != "" {
		s.reportDamage(l.discarded, errDamaged, "replaced", true)
		s.counts.repaired.Add(1)
	}
	if l.absent+l.back > 0 {
		s.NoteLoss() // also so that the lookups that have failed are repeated
	}
}
