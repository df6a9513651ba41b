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
	"github.com/underlay/underlay/internal/disk"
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
	x, err := s.openIndex()
	if err != nil {
		return err
	}
	s.index = x
	err = s.compare(sizes)
	if err == nil {
		_, err = s.Missing(math.MaxInt) // initializes the missing count
	}
	if err != nil {
		return errors.Join(err, s.index.db.Close())
	}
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

// compare makes the index and the packs agree.
func (s *Store) compare(sizes map[uint32]int64) error {
	db := s.index.db
	records, err := readPackRecords(db)
	if err != nil {
		return err
	}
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
	if err := s.markLost(left); err != nil {
		return err
	}
	next, _, err := getValue(db, keyNext, 4)
	if err != nil {
		return err
	}
	generation, _, err := getValue(db, keyGeneration, 4)
	if err != nil {
		return err
	}
	clean, err := hasFlag(db, keyClean)
	if err != nil {
		return err
	}
	s.next = max(s.next, binary.BigEndian.Uint32(next))
	s.generation.Store(binary.BigEndian.Uint32(generation))
	for number, size := range sizes {
		p := s.packs[number]
		if p == nil { // the rebuild of the index could not open it
			continue
		}
		if err := s.recoverPack(p, size, clean); err != nil {
			return err
		}
	}
	if clean {
		s.resume(sizes)
		return db.Delete([]byte{keyClean}, pebble.Sync)
	}
	return nil
}

func (s *Store) reportLost(number uint32, cause error) {
	s.report(fmt.Sprintf("pack %d in %s", number, s.opts.Dir), cause)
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
	err := eachPlace(db, func(hash multihash.Multihash, at place) error {
		size, ok := left[at.pack]
		if !ok || at.damaged || int64(at.offset)+int64(at.length) <= size {
			return nil
		}
		return b.markDamaged(hash, at)
	})
	if err != nil {
		return err
	}
	return b.commit()
}

// recoverPack reads the part of a pack that may be unindexed or unsynced after a crash.
func (s *Store) recoverPack(p *pack, size int64, clean bool) error {
	path := s.path(p.number, p.class)
	if size == p.end && (clean || p.synced >= p.end) {
		return nil
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if gone(err) {
		return s.losePack(p.number, err)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	from := max(min(p.synced, p.end), int64(len(header)))
	blocks, last, err := scanSections(zeroFilling{file}, from, size)
	if err != nil {
		return fmt.Errorf("read pack %s: %w", path, err)
	}
	if last < size && last >= p.synced { // an interrupted write
		if err := file.Truncate(last); err != nil {
			return err
		}
		size = last
	}
	if err := disk.SyncData(file); err != nil { // so that the next start can skip it
		return fmt.Errorf("sync pack %s: %w", path, err)
	}
	p.end = max(size, int64(len(header)))
	p.synced = size
	return s.recover(p, blocks)
}

// recover adds blocks of a pack to the index, unless the index has another copy.
func (s *Store) recover(p *pack, blocks []found) error {
	b := s.index.db.NewBatch()
	defer b.Close()
	for _, f := range blocks {
		f.at.pack = p.number
		f.at.class = p.class
		known, err := lookUp(s.index.db, f.hash)
		switch {
		case errors.Is(err, ErrNotFound):
			p.live += weight(f.hash, f.at.length)
		case err != nil:
			return err
		case !known.damaged:
			continue
		}
		if err := b.Set(blockKey(f.hash), f.at.encode(), nil); err != nil {
			return err
		}
		if err := b.Delete(badKey(f.hash), nil); err != nil {
			return err
		}
	}
	if err := b.Set(packKey(p.number), p.encode(), nil); err != nil {
		return err
	}
	return b.Commit(pebble.NoSync)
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
		if p == nil || p.end >= packSize || p.listBytes >= fullList || sizes[p.number] != p.end {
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
