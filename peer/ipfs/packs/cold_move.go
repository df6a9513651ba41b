package packs

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// errUploaded tells a put to store a block again whose current copy is in an uploaded pack.
var errUploaded = errors.New("the block must leave its uploaded pack")

// putUploaded puts a block whose copy is in an uploaded pack, and was not read from the disk. It
// returns ErrNotFound if the block has gone meanwhile.
func (s *Store) putUploaded(class Class, block Block, at location, e tierEntry) error {
	if class == Cached && e.state.isCold() {
		return s.putCopy(block, at.sum)
	}
	if err := s.touch(class, block.Hash, at); err != nil {
		return err
	}
	if e.state.isCold() && !mayHaveLinks(block.Codec, block.Data) &&
		s.cold.mayRelyOn(e.object, packEntry{block.Hash, at}) {
		return nil
	}
	return errUploaded
}

// storeAgain is moveSafely for a write. After a crash the index must not return to the old copies,
// because their objects may be lost.
func (s *Store) storeAgain(blocks []blockCopy) error {
	if len(blocks) == 0 {
		return nil
	}
	if err := s.moveSafely(blocks); err != nil {
		return err
	}
	return s.syncIndex()
}

// blockCopy is a stored copy of a block, with its content.
type blockCopy struct {
	packEntry
	data []byte
}

// moveSafely moves blocks out of uploaded packs, unless they have moved or gone. It changes the
// index only when the new copies are on the disk, because recovery would not find the old ones.
func (s *Store) moveSafely(blocks []blockCopy) error {
	if len(blocks) == 0 {
		return nil
	}
	var reserved []*pack
	defer func() { s.release(reserved...) }()
	copies := make([]location, len(blocks))
	for i, c := range blocks {
		l := lane(Kept)
		if mayHaveLinks(c.at.codec, c.data) {
			l = linksLane
		}
		err := s.edit(func(b batch) error {
			p, at, err := b.write(l, Block{Hash: c.hash, Codec: c.at.codec, Data: c.data}, c.at.sum)
			if err == nil {
				p.reserved++ // it looks like waste until the index has changed
				reserved, copies[i] = append(reserved, p), at
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("store block of %d bytes: %w", len(c.data), err)
		}
	}
	if err := s.Sync(); err != nil {
		return err
	}
	s.step()
	for i, c := range blocks {
		if err := s.edit(func(b batch) error { return b.switchTo(c.packEntry, copies[i]) }); err != nil {
			return err
		}
	}
	return nil
}

// switchTo replaces a copy of a block by a synced one, if the first is still current.
func (b batch) switchTo(old packEntry, at location) error {
	p := b.store.packs[at.pack]
	if p == nil || at.end() > p.end {
		return fmt.Errorf("pack %d was lost while blocks moved into it", at.pack)
	}
	now, err := lookUp(b.db, old.hash)
	if errors.Is(err, ErrNotFound) || err == nil && !now.sameCopy(old.at) {
		return nil
	}
	if err == nil {
		err = b.forget(old.hash, now)
	}
	if err != nil {
		return err
	}
	at.used, at.found = now.used, now.found
	return b.set(old.hash, at)
}

// release ends reservations of packs.
func (s *Store) release(all ...*pack) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range all {
		if p.reserved--; p.reserved == 0 && s.writerOf(p) == nil {
			s.cold.wake()
		}
	}
}

// currentCopies returns those of some copies that the index points to, as it describes them. They
// keep their flag links.
func (s *Store) currentCopies(listed []packEntry) (current []packEntry, err error) {
	for _, f := range listed {
		at, err := s.find(f.hash)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return nil, err
		}
		if err == nil && at.sameCopy(f.at) {
			at.links = f.at.links
			current = append(current, packEntry{f.hash, at})
		}
	}
	return current, nil
}

// moveLocal moves the current ones of some copies out of the local file of an uploaded pack. It
// leaves unreadable ones to the object.
func (s *Store) moveLocal(listed []packEntry) error {
	blocks, err := s.currentCopies(listed)
	if err != nil {
		return err
	}
	var some []blockCopy
	for _, f := range blocks {
		data, err := s.readBlock(nil, f.at)
		if err == nil {
			some = append(some, blockCopy{f, data})
		} else if !errors.Is(err, errDamaged) && !errors.Is(err, ErrCold) {
			return err
		}
	}
	return s.moveSafely(some)
}

// keepLinksLocal makes sure that no walk needs the object of an uploaded pack. It moves the blocks
// with links out of the pack. It also flags the leaves that an earlier release, a crash or a
// rebuild has left unflagged in the index.
func (s *Store) keepLinksLocal(listed []packEntry) error {
	if err := s.moveLocal(withLinks(listed)); err != nil {
		return err
	}
	leaves := slices.DeleteFunc(slices.Clone(listed), func(f packEntry) bool { return !f.at.leaf })
	current, err := s.currentCopies(leaves)
	for _, f := range current {
		if err == nil && !f.at.leaf {
			err = s.flagLeaf(f.hash, f.at.sum, int(f.at.length))
		}
	}
	return err
}

// reclaimUploaded is Reclaim for the local files of uploaded packs. It needs no request.
func (s *Store) reclaimUploaded(ctx context.Context) (freed int64, err error) {
	for _, number := range s.cold.numbersIn(packUploaded) {
		e := s.cold.entry(number)
		if !e.wastes(coldWaste) {
			continue
		}
		blocks, err := s.cold.listedBlocks(ctx, number)
		if err == nil {
			err = s.moveLocal(blocks)
		}
		if err == nil {
			err = s.cold.deleteEmptyFile(number)
		}
		if err != nil {
			return freed, fmt.Errorf("free space of pack %d: %w", number, err)
		}
		freed += e.end - e.live
	}
	return freed, nil
}

// takeInBlocks adds the blocks of a cold pack to the index, where that has no usable copy. It
// reports whether there was such a block.
func (s *Store) takeInBlocks(number uint32, blocks []packEntry) (revived bool, err error) {
	err = s.edit(func(b batch) error {
		seen := make(map[string]bool, len(blocks))
		for _, f := range blocks {
			known, err := lookUp(b.db, f.hash)
			if err == nil && known.class == Kept && !s.isLost(known) || seen[string(f.hash)] {
				continue
			}
			if seen[string(f.hash)] = true; err == nil {
				err = b.forget(f.hash, known)
			}
			if err != nil && !errors.Is(err, ErrNotFound) {
				return err
			}
			f.at.pack, f.at.used, revived = number, s.generation.Load(), true
			if err := b.set(f.hash, f.at); err != nil {
				return err
			}
		}
		return s.setRecords(b.Batch, number)
	})
	return revived, err
}
