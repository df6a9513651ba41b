package packs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
)

// open finds the packs, opens or rebuilds the index, and reconciles the two.
func (s *Store) open() error {
	if err := os.MkdirAll(s.opts.Dir, 0o700); err != nil {
		return err
	}
	sizes, err := s.findPacks()
	if err != nil {
		return err
	}
	if err := s.openCold(sizes); err != nil {
		return err
	}
	x, err := s.openIndex()
	if err != nil {
		return err
	}
	s.index = x
	err = s.reconcileIndex(sizes)
	if err == nil {
		_, err = s.Missing(nil, math.MaxInt) // initializes the missing count
	}
	if err == nil {
		err = s.loadVerified()
	}
	if err == nil {
		err = s.cold.loadSuspicion()
	}
	if err != nil {
		return errors.Join(err, s.index.db.Close())
	}
	s.checkPlace()
	return nil
}

// findPacks lists the packs in the directory and returns their sizes.
func (s *Store) findPacks() (map[uint32]int64, error) {
	entries, err := os.ReadDir(s.opts.Dir)
	if err != nil {
		return nil, err
	}
	sizes := make(map[uint32]int64)
	for _, e := range entries {
		number, class, ok := parsePackName(e.Name())
		if !ok {
			continue
		}
		s.next = max(s.next, number+1)
		info, err := os.Stat(s.path(number, class)) // Stat follows links
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if s.packs[number] != nil {
			return nil, fmt.Errorf("two packs have the number %d; move one of them away", number)
		}
		s.packs[number] = &pack{number: number, class: class}
		if list, err := os.Stat(s.path(number, class) + listSuffix); err == nil {
			s.packs[number].listBytes = list.Size()
		}
		sizes[number] = info.Size()
	}
	return sizes, s.removeLists(entries)
}

// removeLists removes the lists of lost packs, because a later pack could get the same number.
func (s *Store) removeLists(entries []os.DirEntry) error {
	for _, e := range entries {
		name, isList := strings.CutSuffix(e.Name(), listSuffix)
		number, _, ok := parsePackName(name)
		if !isList || !ok || s.packs[number] != nil {
			continue
		}
		if err := os.Remove(filepath.Join(s.opts.Dir, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func parsePackName(name string) (number uint32, class Class, ok bool) {
	for class, prefix := range packPrefixes {
		if digits, ok := strings.CutPrefix(name, prefix); ok {
			digits, ok := strings.CutSuffix(digits, packSuffix)
			n, err := strconv.ParseUint(digits, 10, 32)
			return uint32(n), Class(class), ok && err == nil
		}
	}
	return 0, 0, false
}

// reconcileIndex makes the index and the packs agree.
func (s *Store) reconcileIndex(sizes map[uint32]int64) error {
	db := s.index.db
	records, err := readPackRecords(db)
	if err != nil {
		return err
	}
	checked := s.isMarkedWhole(db)
	delete(records, checkedPack)
	if err := db.Delete(packKey(checkedPack), pebble.NoSync); err != nil {
		return err
	}
	unindexed, err := s.applyColdRecords(records)
	if err != nil {
		return err
	}
	if err := s.applyRecords(records, sizes); err != nil {
		return err
	}
	next, _, err := getValue(db, []byte{keyNext}, 4)
	if err != nil {
		return err
	}
	generation, _, err := getValue(db, []byte{keyGeneration}, 4)
	if err != nil {
		return err
	}
	clean, err := hasFlag(db, keyClean)
	if err != nil {
		return err
	}
	s.next = max(s.next, binary.BigEndian.Uint32(next))
	s.generation.Store(binary.BigEndian.Uint32(generation))
	if err := s.recoverPacks(sizes, clean); err != nil {
		return err
	}
	if err := s.cold.indexAgain(unindexed); err != nil {
		return err
	}
	if !clean || !checked {
		s.markIndexSuspect()
	}
	if clean {
		s.resume(sizes)
		return s.index.db.Delete([]byte{keyClean}, pebble.Sync)
	}
	return nil
}

// applyRecords gives the packs their records, and marks the blocks of lost and shortened ones.
func (s *Store) applyRecords(records map[uint32]packRecord, sizes map[uint32]int64) error {
	left := make(map[uint32]int64)
	for number, a := range records {
		s.next = max(s.next, number+1)
		p := s.packs[number]
		switch {
		case p == nil:
			left[number] = 0
			if a.live > 0 && a.synced > 0 { // otherwise a crash has removed it
				s.reportLost(number, os.ErrNotExist)
			}
			continue
		case sizes[number] < a.synced:
			left[number] = sizes[number]
			s.reportLost(number, fmt.Errorf("%d bytes are missing at its end", a.synced-sizes[number]))
		}
		p.packRecord = a
	}
	return s.markLost(left)
}

func (s *Store) reportLost(number uint32, cause error) {
	s.reportDamage(fmt.Sprintf("pack %d in %s", number, s.opts.Dir), cause)
}

// markLost marks the blocks of lost and shortened packs. left is the remaining length of each, 0
// for a lost one.
func (s *Store) markLost(left map[uint32]int64) error {
	if len(left) == 0 {
		return nil
	}
	db := s.index.db
	b := s.newBatch(db)
	defer b.Close()
	for number, size := range left {
		if size > 0 {
			continue
		}
		if err := b.Delete(packKey(number), nil); err != nil {
			return err
		}
	}
	err := eachLocation(db, func(hash multihash.Multihash, at location) error {
		size, ok := left[at.pack]
		if !ok || at.damaged || at.end() <= size {
			return nil
		}
		return b.markDamaged(hash, at)
	})
	if err != nil {
		return err
	}
	return b.commit()
}

// resume continues with the last pack of each class, if its list is complete.
func (s *Store) resume(sizes map[uint32]int64) {
	var last [2]*pack
	for _, p := range s.packs {
		if l := last[p.class]; l == nil || p.number > l.number {
			last[p.class] = p
		}
	}
	for class, p := range last {
		if p == nil || p.end >= s.fullAt || p.listBytes >= maxListBytes || sizes[p.number] != p.end ||
			s.cold.entry(p.number).state.hasObject() {
			continue
		}
		if w, err := s.reopen(p); err == nil { // on an error a new pack takes the next block
			s.writers[class] = w
		}
	}
}

func readPackRecords(db *database.DB) (map[uint32]packRecord, error) {
	it, err := db.NewIter(keySpace(keyPack))
	if err != nil {
		return nil, err
	}
	records := make(map[uint32]packRecord)
	for ok := it.First(); ok; ok = it.Next() {
		a, err := decodePackRecord(it.Value())
		if err != nil || len(it.Key()) != 5 {
			return nil, errors.Join(errMalformed, it.Close())
		}
		records[binary.BigEndian.Uint32(it.Key()[1:])] = a
	}
	return records, it.Close()
}
