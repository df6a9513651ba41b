package packs

import (
	"context"
	"errors"

	"github.com/multiformats/go-multihash"
)

// This file has the local store's side of damage in uploaded packs.

// CheckSuspect is for a caller that relies on a stored block without putting it. In a suspect store
// it reads a cold block from the place, and marks it if it is damaged. The error is ErrCannotRead
// if that is not possible, and never says that a block is missing.
func (s *Store) CheckSuspect(ctx context.Context, hash multihash.Multihash) error {
	if !s.cold.mayHaveDamage() {
		return nil
	}
	at, err := s.find(hash)
	if e := s.cold.entryAt(at); err == nil && !at.damaged && e.state == packCold {
		_, err = s.cold.readObject(ctx, e.object, packEntry{hash, at})
	}
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// rescue replaces a damaged local copy from the place. It reports whether the block has another
// copy now.
func (s *Store) rescue(f packEntry) bool {
	e := s.cold.entryAt(f.at)
	if e.state != packUploaded || f.at.damaged {
		return e.state.isCold()
	}
	data, intact, err := s.cold.readIntact(s.cold.lifetime(), f.at)
	if intact && s.moveSafely([]blockCopy{{f, data}}) == nil {
		s.counts.repaired.Add(1)
		s.reportDamage(s.path(f.at.pack, Kept), errDamaged, "replaced", true)
		return true
	}
	if !intact && err == nil {
		s.cold.noteDamage(e.object)
	}
	s.cold.recheckLater(f)
	return false
}

// damagedCopies returns those of the next limit damaged blocks that an object may have. It begins
// after a hash, and returns the one for the next call. nil is the beginning.
func (s *Store) damagedCopies(after multihash.Multihash,
	limit int) (damaged []packEntry, next multihash.Multihash, err error) {
	missing, err := s.Missing(after, limit)
	if err != nil {
		return nil, after, err
	}
	if len(missing) == limit {
		next = missing[len(missing)-1].Hash
	}
	for _, m := range missing {
		at, err := s.find(m.Hash)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return nil, after, err
		}
		if err == nil && s.cold.entryAt(at).hasLiveObject() {
			damaged = append(damaged, packEntry{m.Hash, at})
		}
	}
	return damaged, next, nil
}

// rescueBlock tries a damaged block once more in its object. A cold copy loses its mark, which
// needs no space on the disk, and a local one is replaced.
func (s *Store) rescueBlock(ctx context.Context, hash multihash.Multihash) (recheckResult, error) {
	at, err := s.find(hash)
	if errors.Is(err, ErrNotFound) {
		return notAsked, nil
	}
	if err != nil || !at.damaged || !s.cold.entryAt(at).hasLiveObject() {
		return notAsked, err
	}
	data, intact, err := s.cold.readIntact(ctx, at)
	switch {
	case err != nil:
		return notAsked, cannotRead(ctx, err)
	case !intact:
		return stillLost, nil
	case s.cold.isCold(at):
		err = s.edit(func(b batch) error { return b.unmark(packEntry{hash, at}) })
	default:
		err = s.moveSafely([]blockCopy{{packEntry{hash, at}, data}})
	}
	if err != nil {
		return stillLost, err
	}
	s.counts.repaired.Add(1)
	return returned, nil
}

// unmark undoes markDamaged, if the copy is still current.
func (b batch) unmark(f packEntry) error {
	now, err := lookUp(b.db, f.hash)
	if errors.Is(err, ErrNotFound) || err == nil && !now.sameCopy(f.at) {
		return nil
	}
	if err == nil {
		err = b.forget(f.hash, now)
	}
	if err != nil {
		return err
	}
	now.damaged = false
	return b.set(f.hash, now)
}
