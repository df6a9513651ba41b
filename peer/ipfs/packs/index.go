package packs

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
)

// indexPrefix is the name prefix of index directories. The intact one with the highest number is in
// use; a rebuild makes the next.
const indexPrefix = "index-"

func (s *Store) openPebble(number int) (*index, error) {
	x := &index{number: number}
	o := s.indexOptions()
	o.EventListener = &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {
		x.damaged.Store(true)
	}}
	database.Guard(o, "index of blocks", s.opts.Logger, nil, s.opts.Volume)
	var err error
	x.db, err = database.Open(s.indexDir(number), o, s.opts.Volume)
	return x, err
}

const (
	memTableBytes = 8 << 20
	// cacheBytes leaves 8 MiB for blocks of the index. Pebble charges its memtables, usually two, to
	// the cache. With none left, every lookup would read filters from the disk.
	cacheBytes = 2*memTableBytes + 8<<20
)

func (s *Store) indexOptions() *pebble.Options {
	o := &pebble.Options{
		FormatMajorVersion: pebble.FormatTableFormatV6, MemTableSize: memTableBytes,
		CacheSize:                   cacheBytes,
		MemTableStopWritesThreshold: 4,
	}
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		o.Levels[i].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression }
	}
	return o
}

// openIndex opens the current index, or rebuilds it. Unusable indexes stay on the disk until the
// new index is complete.
func (s *Store) openIndex() (*index, error) {
	numbers, err := s.indexNumbers()
	if err != nil {
		return nil, err
	}
	last := 0
	for _, number := range numbers {
		last = max(last, number)
		x, err := s.openWholeIndex(number)
		if err != nil {
			return nil, err
		}
		if x != nil {
			return x, s.removeIndexes(number)
		}
	}
	if last > 0 || len(s.everyPack()) > 0 {
		s.opts.Logger.Warn("the index of blocks is lost or damaged; rebuilding it", "packs", len(s.packs))
	}
	x, err := s.rebuild(last + 1)
	if err != nil {
		return nil, err
	}
	return x, s.removeIndexes(last + 1)
}

func (s *Store) indexDir(number int) string {
	return filepath.Join(s.opts.Dir, indexPrefix+strconv.Itoa(number))
}

// indexNumbers lists the indexes, newest first.
func (s *Store) indexNumbers() ([]int, error) {
	entries, err := os.ReadDir(s.opts.Dir)
	if err != nil {
		return nil, err
	}
	var numbers []int
	for _, e := range entries {
		if digits, ok := strings.CutPrefix(e.Name(), indexPrefix); ok {
			if number, err := strconv.Atoi(digits); err == nil {
				numbers = append(numbers, number)
			}
		}
	}
	slices.SortFunc(numbers, func(a, b int) int { return cmp.Compare(b, a) })
	return numbers, nil
}

// openWholeIndex returns nil for an index that is damaged, foreign or unfinished. If a database's
// marker file is lost, Pebble creates a new one over it; a missing keyWhole reveals that.
func (s *Store) openWholeIndex(number int) (*index, error) {
	x, err := s.openPebble(number)
	if err != nil {
		if pebble.IsCorruptionError(err) || errors.Is(err, os.ErrNotExist) {
			return nil, nil
		}
		return nil, fmt.Errorf("open index: %w", err)
	}
	whole, err := hasFlag(x.db, keyWhole)
	foreign := false
	if err == nil && whole && !s.isMarkedWhole(x.db) {
		foreign, err = s.isForeign(x.db)
	}
	if err != nil && !pebble.IsCorruptionError(err) {
		return nil, errors.Join(fmt.Errorf("open index: %w", err), x.db.Close())
	}
	if err != nil || !whole || foreign {
		return nil, x.db.Close()
	}
	return x, nil
}

// removeIndexes removes all indexes but one.
func (s *Store) removeIndexes(keep int) error {
	numbers, err := s.indexNumbers()
	if err != nil {
		return err
	}
	for _, number := range numbers {
		if number != keep {
			err = errors.Join(err, os.RemoveAll(s.indexDir(number)))
		}
	}
	return err
}

// rebuild makes an index from the packs.
func (s *Store) rebuild(number int) (*index, error) {
	if err := os.RemoveAll(s.indexDir(number)); err != nil {
		return nil, err
	}
	x, err := s.openPebble(number)
	if err != nil {
		return nil, fmt.Errorf("make index: %w", err)
	}
	if err := s.fillIndex(x.db, s.indexDir(number)); err != nil {
		return nil, errors.Join(fmt.Errorf("rebuild index: %w", err), x.db.Close())
	}
	return x, nil
}

// fillIndex adds the packs in an order that lets the preferred copy of a block win.
func (s *Store) fillIndex(db *database.DB, dir string) error {
	sorter := &entrySorter{db: db, dir: dir, volume: s.opts.Volume, runBytes: sortedRunBytes}
	defer sorter.close()
	all := s.byPreference()
	for _, number := range all {
		err := s.indexPack(sorter, number)
		if isPackLost(err) && !s.cold.entry(number).state.hasObject() {
			s.forgetFile(number)
			s.reportLost(number, err)
			continue
		}
		if err != nil {
			return err
		}
	}
	if err := sorter.flush(); err != nil {
		return err
	}
	if err := s.recount(db); err != nil {
		return err
	}
	b := db.NewBatch()
	defer b.Close()
	err := errors.Join(
		b.Set([]byte{keyNext}, binary.BigEndian.AppendUint32(nil, s.next), nil),
		b.Set([]byte{keyGeneration}, binary.BigEndian.AppendUint32(nil, s.generation.Load()), nil),
		b.Set([]byte{keyUntrusted}, nil, nil),
		b.Set([]byte{keyWhole}, nil, nil),
	)
	if err != nil {
		return err
	}
	if len(all) > 0 {
		s.cold.noteRevival()
	}
	return b.Commit(pebble.Sync)
}

// everyPack returns the numbers of the local and the cold packs. The caller holds mu.
func (s *Store) everyPack() []uint32 {
	return append(slices.Collect(maps.Keys(s.packs)), s.cold.numbersIn(packCold, packAbsent)...)
}

// byPreference returns all packs: cached, absent, cold and then local ones, each oldest first.
func (s *Store) byPreference() []uint32 {
	var cached, kept []uint32
	for _, number := range slices.Sorted(maps.Keys(s.packs)) {
		if s.packs[number].class == Cached {
			cached = append(cached, number)
		} else {
			kept = append(kept, number)
		}
	}
	return slices.Concat(cached, s.cold.numbersIn(packAbsent), s.cold.numbersIn(packCold), kept)
}

// blocksToIndex returns the blocks of a pack for a new index, and sets the pack's length.
func (s *Store) blocksToIndex(number uint32) ([]packEntry, error) {
	if s.cold.entry(number).state.hasObject() {
		return s.cold.listedBlocks(s.cold.lifetime(), number)
	}
	p := s.packs[number]
	blocks, err := s.contents(p)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(s.path(p.number, p.class))
	if err != nil {
		return nil, err
	}
	p.end = info.Size()
	p.synced = info.Size()
	cutOff := func(f packEntry) bool { return f.at.end() > p.end }
	return slices.DeleteFunc(blocks, cutOff), nil
}

// indexPack adds the blocks of a pack to a new index.
func (s *Store) indexPack(sorter *entrySorter, number uint32) error {
	blocks, err := s.blocksToIndex(number)
	if err != nil {
		return err
	}
	for _, f := range blocks {
		f.at.used = s.generation.Load() // a running request may have used it
		if err := sorter.add(f.hash, f.at); err != nil {
			return err
		}
	}
	return nil
}

// recount computes the live bytes of each pack from the whole index.
func (s *Store) recount(db *database.DB) error {
	live := make(map[uint32]int64)
	err := eachLocation(db, func(hash multihash.Multihash, at location) error {
		live[at.pack] += packedSize(hash, at.length)
		return nil
	})
	if err != nil {
		return err
	}
	b := db.NewBatch()
	defer b.Close()
	for _, number := range s.everyPack() {
		s.setLive(number, live[number])
		s.cold.endRetirement(number) // swept blocks are back
		if err := s.setRecords(b, number); err != nil {
			return err
		}
	}
	return b.Commit(pebble.NoSync)
}

// replaceIndex rebuilds a damaged index, unless another call has done so. The caller holds mu.
func (s *Store) replaceIndex(old *index, cause error) error {
	s.indexMu.Lock()
	done := s.closed || s.index != old
	s.indexMu.Unlock()
	if done {
		return nil
	}
	s.opts.Logger.Error("the index of blocks is damaged; rebuilding it", "dir", s.indexDir(old.number),
		"error", cause)
	s.counts.rebuilds.Add(1)
	if err := s.rotate(); err != nil {
		return err
	}
	x, err := s.rebuild(old.number + 1)
	if err != nil {
		return err
	}
	s.indexMu.Lock()
	s.index = x
	s.indexMu.Unlock()
	s.counts.missing.Store(0)
	s.markIndexSuspect()
	s.background.Go(func() {
		old.users.Wait()
		_ = old.db.Close() // it is damaged and no longer in use
		_ = os.RemoveAll(s.indexDir(old.number))
	})
	return nil
}

func lookUp(db *database.DB, hash multihash.Multihash) (location, error) {
	return lookUpKey(db, blockKey(hash))
}

// lookUpKey returns the location under a key that ends with a hash.
func lookUpKey(db *database.DB, key []byte) (location, error) {
	value, closer, err := db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return location{}, ErrNotFound
	}
	if err != nil {
		hash := multihash.Multihash(key[1:])
		return location{}, fmt.Errorf("look up block %s: %w", hash.B58String(), err)
	}
	defer closer.Close()
	return decodeLocation(value)
}

// getValue returns the value of a key, which must have the given size. If the key is
// absent, it returns zeros.
func getValue(db *database.DB, key []byte, size int) (value []byte, exists bool, err error) {
	stored, closer, err := db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return make([]byte, size), false, nil
	}
	if err != nil {
		return nil, false, err
	}
	defer closer.Close()
	if len(stored) != size {
		return nil, false, errMalformed
	}
	return slices.Clone(stored), true, nil
}

// hasFlag reports whether a key without a value exists.
func hasFlag(db *database.DB, key byte) (bool, error) {
	_, exists, err := getValue(db, []byte{key}, 0)
	return exists, err
}

// keySpace limits an iterator to the keys that begin with a byte.
func keySpace(first byte) *pebble.IterOptions {
	return &pebble.IterOptions{LowerBound: []byte{first}, UpperBound: []byte{first + 1}}
}

// eachLocation calls f for every entry of a snapshot. The hash is valid during the call.
func eachLocation(db *database.DB, f func(multihash.Multihash, location) error) error {
	it, err := db.NewIter(keySpace(keyBlock))
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		at, err := decodeLocation(it.Value())
		if err == nil {
			err = f(it.Key()[1:], at)
		}
		if err != nil {
			return errors.Join(err, it.Close())
		}
	}
	return it.Close()
}
