package packs

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
)

// Evict removes the oldest packs of cached blocks until the given bytes are free. It returns the
// number of freed bytes.
func (s *Store) Evict(ctx context.Context, bytes int64) (freed int64, err error) {
	for _, p := range s.sealed(func(p *pack) bool { return p.class == Cached }) {
		if freed >= bytes {
			break
		}
		size := p.end
		err := s.drop(ctx, p, func(place) bool { return true })
		if err == nil {
			err = s.removePack(p)
		}
		if err != nil {
			return freed, fmt.Errorf("remove cached blocks of pack %d: %w", p.number, err)
		}
		freed += size
	}
	return freed, nil
}

// NextGeneration begins a generation and returns it. Blocks that are put or read as Kept after that
// belong to it.
func (s *Store) NextGeneration() (uint32, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.generation.Load() + 1
	err := s.change(func(db *database.DB) error {
		return db.Set([]byte{keyGeneration}, binary.BigEndian.AppendUint32(nil, next), pebble.Sync)
	})
	if err == nil {
		s.generation.Store(next)
	}
	return next, err
}

// Generation returns the current generation.
func (s *Store) Generation() uint32 { return s.generation.Load() }

// Sweep removes kept blocks that were last needed before a generation, oldest packs first, until
// the given bytes are free. It returns the number of freed bytes.
func (s *Store) Sweep(ctx context.Context, generation uint32,
	bytes int64) (freed int64, err error) {
	s.mu.Lock()
	err = s.rotate()
	s.mu.Unlock()
	if err != nil {
		return 0, err
	}
	for _, p := range s.sealed(func(p *pack) bool { return p.class == Kept }) {
		if freed >= bytes {
			break
		}
		if err := s.drop(ctx, p, func(at place) bool { return at.used < generation }); err != nil {
			return freed, fmt.Errorf("remove unneeded blocks of pack %d: %w", p.number, err)
		}
		s.mu.Lock()
		waste := p.end - p.live
		s.mu.Unlock()
		if waste < p.end/10 {
			continue
		}
		if err := s.compact(ctx, p); err != nil {
			return freed, err
		}
		freed += waste
	}
	return freed, nil
}

// Unused returns the bytes of the kept blocks that were last needed before a generation.
func (s *Store) Unused(ctx context.Context, generation uint32) (bytes int64, err error) {
	x, release, err := s.acquire()
	if err != nil {
		return 0, err
	}
	defer release()
	err = eachPlace(x.db, func(hash multihash.Multihash, at place) error {
		if at.class == Kept && !at.damaged && at.used < generation {
			bytes += weight(hash, at.length)
		}
		return ctx.Err()
	})
	return bytes, err
}

// ForgetMissing forgets damaged and lost blocks that were last needed before a generation.
func (s *Store) ForgetMissing(generation uint32) error {
	all, err := s.Missing(math.MaxInt)
	if err != nil {
		return err
	}
	expired := func(at place) bool { return at.damaged && at.used < generation }
	return s.edit(func(b batch) error {
		for _, m := range all {
			if err := b.forgetIf(m.Hash, expired); err != nil {
				return err
			}
		}
		return nil
	})
}

// drop removes the blocks whose current copies are in a pack, if matches accepts their places.
func (s *Store) drop(ctx context.Context, p *pack, matches func(place) bool) error {
	blocks, err := s.contents(p)
	if gone(err) {
		return s.losePack(p.number, err)
	}
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(blocks, 1024) { // small steps, because writes wait meanwhile
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.dropSome(chunk, matches); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) dropSome(blocks []found, matches func(place) bool) error {
	return s.edit(func(b batch) error {
		for _, f := range blocks {
			err := b.forgetIf(f.hash, func(at place) bool { return at.sameCopy(f.at) && matches(at) })
			if err != nil {
				return err
			}
		}
		return nil
	})
}
