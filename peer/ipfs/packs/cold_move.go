package packs

import (
	"context"
	"errors"
	"fmt"
)

// errUploaded tells a put to store a block again whose current copy is in an uploaded pack.
var errUploaded = errors.New("the block must leave its uploaded pack")

// putUploaded puts a block whose copy is in an uploaded pack, and was not read from the disk. It
// returns ErrNotFound if the block has gone meanwhile.
func (s *Store) putUploaded(class Class, block Block, at location, state objectState) error {
	if class == Cached && state.cold {
		return s.putCopy(block, at.sum)
	}
	if err := s.touch(class, block.Hash, at); err != nil {
		return err
	}
	if state.cold && !mayHaveLinks(block.Codec, block.Data) && s.cold.confirm(state.object) {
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

// rescue replaces a damaged local copy from the place. It reports whether the block has another
// copy now.
func (s *Store) rescue(f packEntry) bool {
	if state := s.cold.stateOf(f.at); state.object == nil || f.at.damaged || state.cold {
		return state.cold
	}
	if ok, _ := s.replaceFromObject(s.cold.ctx, f); !ok { // rescueMissing tries again
		return false
	}
	s.reportDamage(s.path(f.at.pack, Kept), errDamaged, "replaced", true)
	return true
}

// replaceFromObject stores a block again from its object, and reports whether that has it intact.
func (s *Store) replaceFromObject(ctx context.Context, f packEntry) (bool, error) {
	state := s.cold.stateOf(f.at)
	if state.object == nil || state.absent {
		return false, nil
	}
	data, _, err := s.cold.store.ReadNow(ctx, state.object.rangeOf(f.at))
	if err != nil || checksum(data) != f.at.sum {
		return false, err
	}
	if err := s.moveSafely([]blockCopy{{f, data}}); err != nil {
		return false, err
	}
	s.counts.repaired.Add(1)
	return true, nil
}

// rescueSome gives the next few damaged blocks their turn. Only the loop of rounds calls it.
func (s *Store) rescueSome(ctx context.Context) error {
	missing, err := s.Missing(s.cold.lastRescue, rescuesPerRound)
	if err != nil {
		return err
	}
	if s.cold.lastRescue = nil; len(missing) == rescuesPerRound {
		s.cold.lastRescue = missing[len(missing)-1].Hash
	}
	return s.rescueMissing(ctx, missing)
}

// rescueMissing tries damaged blocks once more in their objects. An operator may have restored
// those, and no member may have another copy.
func (s *Store) rescueMissing(ctx context.Context, missing []MissingBlock) error {
	return eachObject(ctx, missing, func(m MissingBlock) error {
		at, err := s.find(m.Hash)
		if err == nil && at.damaged {
			if _, err := s.replaceFromObject(ctx, packEntry{m.Hash, at}); err != nil {
				return s.cold.cannotRead(ctx, err)
			}
		}
		if errors.Is(err, ErrNotFound) {
			return nil
		}
		return err
	})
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
	return b.set(p, old.hash, at)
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

// moveLocal moves blocks out of the local file of an uploaded pack. It leaves unreadable ones to
// the object.
func (s *Store) moveLocal(blocks []packEntry) error {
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
