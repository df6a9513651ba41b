package packs

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// ErrNeedsPlace refuses to open a store with cold packs without their place.
var ErrNeedsPlace = errors.New("this peer has cold packs, so it needs storage.cold; to give the " +
	"setting up, remove the peer, and let it join again with an empty disk; in a cluster of one, " +
	"copy the store to a directory and set storage.cold to that, or restore a backup on an empty " +
	"disk; see docs/operate/cold.md")

// openCold opens the tier, and finds the uploaded packs. sizes has the lengths of the local files.
func (s *Store) openCold(sizes map[uint32]int64) (err error) {
	if s.opts.Cold == nil {
		return s.openWithoutPlace()
	}
	if s.cold, err = openTier(s.opts, s, s.step); err != nil {
		return err
	}
	s.fullAt = cmp.Or(s.opts.Cold.PackSize, MaxPackSize)
	return s.cold.load(func(number uint32, size int64) (packState, error) {
		return s.matchFile(number, size, sizes)
	})
}

// matchFile compares the local file of a pack with the size of its object, at a start. It returns
// the state of the pack, which is packLocal if the object belongs to another pack of that number.
func (s *Store) matchFile(number uint32, size int64, sizes map[uint32]int64) (packState, error) {
	s.next = max(s.next, number+1)
	switch p := s.packs[number]; {
	case p == nil:
		return packCold, nil
	case p.class != Kept || sizes[number] > size:
		return packLocal, nil
	case sizes[number] == size:
		p.end, p.synced = size, size
		return packUploaded, nil
	}
	s.reportLost(number, fmt.Errorf("%d bytes are missing at its end", size-sizes[number]))
	if err := s.removeFiles(number, Kept); err != nil {
		return packLocal, err
	}
	s.forgetFile(number)
	delete(sizes, number)
	return packCold, nil
}

// openWithoutPlace refuses a store with cold packs. One that still has all its files forgets their
// objects.
func (s *Store) openWithoutPlace() error {
	dir, err := cold.FindDir(s.opts.Dir)
	if err != nil || dir == "" {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if number, _, ok := parseColdListName(e.Name()); ok && s.packs[number] == nil {
			return ErrNeedsPlace
		}
	}
	s.opts.Logger.Warn("storage.cold is no longer set; this peer has all its packs, and gives up its "+
		"store in the place", "folder", filepath.Base(dir))
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return disk.SyncDir(s.opts.Dir)
}

// applyColdRecords gives the tier its records, and takes those of the cold packs out of records. It
// returns the cold packs whose blocks the index lacks.
func (s *Store) applyColdRecords(records map[uint32]packRecord) (unindexed []uint32, err error) {
	if s.cold == nil {
		return nil, nil
	}
	for _, number := range s.everyPack() {
		var r coldRecord
		if err := readRecordOf(s.index.db, coldKey(number), &r); err != nil {
			return nil, err
		}
		record := records[number]
		switch e := s.cold.applyRecords(number, record, r); {
		case e.state == packUploaded:
			s.packs[number].packRecord = record // recoverPack indexes the rest
		case e.state.isCold():
			delete(records, number)
			if record.end != e.object.size {
				unindexed = append(unindexed, number)
			}
		}
	}
	return unindexed, nil
}

// checkPlace counts the absent packs as a loss of this start, and has the tier check its place.
func (s *Store) checkPlace() {
	if s.cold.sum().cold == 0 {
		return
	}
	if s.HasAbsent() {
		s.NoteLoss()
	}
	s.cold.checkPlace()
}
