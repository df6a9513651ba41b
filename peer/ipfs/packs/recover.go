package packs

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/disk"
)

// The index and the packs reach the disk in any order. After a crash, this file adds the blocks
// that the index has missed, and removes the entries whose blocks were never written.

// recoverPacks recovers all packs, whose files have the given sizes.
func (s *Store) recoverPacks(sizes map[uint32]int64, clean bool) error {
	unwritten := make(map[string]bool) // by hash
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(sizes))) {
		p := s.packs[number]
		if p == nil { // the rebuild of the index could not open it
			continue
		}
		if err := s.recoverPack(p, sizes[number], clean, unwritten); err != nil {
			return err
		}
	}
	if clean {
		return nil
	}
	return s.recoverMoved(unwritten)
}

// recoverPack reads the part of a pack that may be unindexed or unsynced after a crash.
func (s *Store) recoverPack(p *pack, size int64, clean bool, unwritten map[string]bool) error {
	path := s.path(p.number, p.class)
	if size == p.end && (clean || p.synced >= p.end) {
		return nil
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if isPackLost(err) {
		return s.markPackLost(p.number, err)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	from := max(min(p.synced, p.end), int64(len(header)))
	blocks, last, err := scanSections(zeroFillReader{file}, from, size)
	if err != nil {
		return fmt.Errorf("read pack %s: %w", path, err)
	}
	if err := s.forgetUnwritten(p, from, blocks, unwritten); err != nil {
		return err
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

// forgetUnwritten deletes the entries after an offset of a pack that a scan has not found there. It
// adds their hashes to unwritten.
func (s *Store) forgetUnwritten(p *pack, from int64, scanned []packEntry,
	unwritten map[string]bool) error {
	offsets, gapless := make(map[uint32]bool, len(scanned)), from
	for _, f := range scanned {
		offsets[f.at.offset] = true
		head := sectionHead(f.at.codec, f.hash, int(f.at.length))
		if gapless+int64(len(head)) == int64(f.at.offset) {
			gapless = f.at.end()
		}
	}
	if gapless >= p.end {
		return nil
	}
	return s.edit(func(b batch) error {
		return eachLocation(b.db, func(hash multihash.Multihash, at location) error {
			if at.pack != p.number || at.damaged || at.end() <= gapless || offsets[at.offset] {
				return nil
			}
			unwritten[string(hash)] = true
			return b.forget(hash, at)
		})
	})
}

// recoverMoved finds earlier copies of unwritten and missing blocks. An interrupted compaction has
// left them in the pack that it was emptying.
func (s *Store) recoverMoved(wanted map[string]bool) error {
	missing, err := s.Missing(nil, math.MaxInt)
	for _, m := range missing {
		wanted[string(m.Hash)] = true
	}
	if err != nil || len(wanted) == 0 {
		return err
	}
	for _, p := range s.sealed(func(p *pack) bool {
		return p.class == Kept && (p.isSmall(MaxPackSize) || p.wastes(SweptWaste))
	}) {
		blocks, err := s.contents(p)
		if err != nil {
			return err
		}
		blocks = slices.DeleteFunc(blocks, func(f packEntry) bool {
			if !wanted[string(f.hash)] {
				return true
			}
			_, err := s.readBlock(nil, f.at)
			return err != nil
		})
		if err := s.recover(p, blocks); err != nil {
			return err
		}
	}
	return nil
}

// recover adds intact blocks of a pack to the index. A kept copy replaces a cached or damaged one,
// and a cold one, whose object may be lost. A cached copy replaces none, because a pin may need the
// block.
func (s *Store) recover(p *pack, blocks []packEntry) error {
	return s.edit(func(b batch) error {
		for _, f := range blocks {
			f.at.pack, f.at.class = p.number, p.class
			known, err := lookUp(b.db, f.hash)
			if err == nil {
				if p.class == Cached || known.class == Kept && !known.damaged && !s.cold.isCold(known) {
					continue
				}
				err = b.forget(f.hash, known)
			}
			if err != nil && !errors.Is(err, ErrNotFound) {
				return err
			}
			if err := b.set(f.hash, f.at); err != nil {
				return err
			}
		}
		return b.Set(packKey(p.number), p.encode(), nil)
	})
}
