package packs

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// readCold returns a block of a cold pack, from its copy in the cache or from the place. It holds
// no lock meanwhile.
func (s *Store) readCold(ctx context.Context, f packEntry, o ReadOptions) ([]byte, error) {
	e := s.cold.entryAt(f.at)
	if f.at.damaged || e.state == packAbsent || !e.state.hasObject() {
		return nil, ErrNotFound
	}
	if !o.FromPlace {
		if data, ok := s.readCopy(o.Buffer, f); ok {
			s.cold.noteCacheHit()
			return data, nil
		}
	}
	if o.LocalOnly {
		return nil, ErrCold
	}
	data, err := s.cold.readBlock(ctx, e.object, f)
	if err != nil {
		return nil, err
	}
	// Both are best efforts: the next read finds the block in the place again.
	if mayHaveLinks(f.at.codec, data) { // as after a rebuild, or in a pack that was taken in
		if s.cold.diskHasRoom() {
			_ = s.moveSafely([]blockCopy{{f, data}})
		}
	} else if o.CacheCold && (s.opts.Admit == nil || s.opts.Admit(Cached, int64(len(data))) == nil) {
		_ = s.putCopy(Block{Hash: f.hash, Codec: f.at.codec, Data: data}, f.at.sum)
	}
	return data, nil
}

// coldRange returns the range that a read of a block would request.
func (s *Store) coldRange(hash multihash.Multihash) (r cold.Range, ok bool) {
	if s.cold.sum().cold == 0 {
		return r, false
	}
	at, err := s.find(hash)
	e := s.cold.entryAt(at)
	if err != nil || at.damaged || e.state != packCold {
		return r, false
	}
	_, cached := s.findCopy(packEntry{hash, at})
	return e.object.rangeOf(at), !cached
}

// ColdSize reports whether a read of a block would need a request to the place, and the block's
// size in that case.
func (s *Store) ColdSize(hash multihash.Multihash) (size int, cold bool) {
	if r, ok := s.coldRange(hash); ok {
		return int(r.Length), true
	}
	return 0, false
}

// Unconfirmed reports whether a block is cold, and a write may not rely on its object. A copy in
// the cache changes nothing about that.
func (s *Store) Unconfirmed(hash multihash.Multihash) bool {
	if !s.isInColdPack(hash) {
		return false
	}
	if _, err := s.Stored(hash); err != nil {
		return true
	}
	at, err := s.find(hash)
	e := s.cold.entryAt(at)
	return err != nil || e.state.isCold() && !s.cold.mayRelyOn(e.object, packEntry{hash, at})
}

// ConfirmedSize returns the size of a cold block whose object is in the place, also if the cache
// has a copy.
func (s *Store) ConfirmedSize(hash multihash.Multihash) (size int, confirmed bool) {
	if !s.isInColdPack(hash) {
		return 0, false
	}
	size, err := s.Stored(hash)
	return size, err == nil
}

func (s *Store) isInColdPack(hash multihash.Multihash) bool {
	if s.cold.sum().cold == 0 {
		return false
	}
	at, err := s.find(hash)
	return err == nil && s.cold.entryAt(at).state.isCold()
}

// Hint begins to fetch those blocks that are cold, for reads that will follow soon. It does not
// wait for the place.
func (s *Store) Hint(hashes ...multihash.Multihash) {
	if !s.cold.takesHints() {
		return
	}
	for _, hash := range hashes {
		if r, ok := s.coldRange(hash); ok {
			s.cold.hint(r)
		}
	}
}

// The index has one location for a hash. The copy of a cold block in the cache therefore has a
// second key, which is used only after a lookup of the first. Such copies do not count as live, so
// a collection frees them like other cached blocks.

func copyKey(hash multihash.Multihash) []byte { return append([]byte{keyCopy}, hash...) }

func (s *Store) findCopy(of packEntry) (at location, found bool) {
	err := s.read(func(db *database.DB) (err error) {
		at, err = lookUpKey(db, copyKey(of.hash))
		return err
	})
	return at, err == nil && at.sum == of.at.sum
}

// readCopy reads the copy of a cold block in the cache. It forgets an unreadable one.
func (s *Store) readCopy(buffer []byte, of packEntry) (data []byte, ok bool) {
	at, found := s.findCopy(of)
	if !found {
		return nil, false
	}
	data, err := s.readBlock(buffer, at)
	if err != nil {
		_ = s.dropCopies(packEntry{of.hash, at}) // the next read tries again
	}
	return data, err == nil
}

// putCopy stores a cold block in the cache.
func (s *Store) putCopy(block Block, sum uint32) error {
	err := s.edit(func(b batch) error {
		if _, err := lookUpKey(b.db, copyKey(block.Hash)); !errors.Is(err, ErrNotFound) {
			return err
		}
		_, at, err := b.write(lane(Cached), block, sum)
		if err != nil {
			return err
		}
		return b.Set(copyKey(block.Hash), at.encode(), nil)
	})
	if err != nil {
		return err
	}
	return s.syncEarly()
}

// dropCopies forgets those of some stored blocks that are copies of cold ones.
func (s *Store) dropCopies(blocks ...packEntry) error {
	if s.cold == nil || blocks[0].at.class != Cached {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change(func(db *database.DB) error {
		for _, f := range blocks {
			at, err := lookUpKey(db, copyKey(f.hash))
			if err == nil && at.sameCopy(f.at) {
				err = db.Delete(copyKey(f.hash), pebble.NoSync)
			}
			if err != nil && !errors.Is(err, ErrNotFound) {
				return err
			}
		}
		return nil
	})
}
