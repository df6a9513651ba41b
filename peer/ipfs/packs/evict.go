package packs

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"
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
	err := s.change(func(db *pebble.DB) error {
		return db.Set([]byte{keyAge}, binary.BigEndian.AppendUint32(nil, next), pebble.Sync)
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

// ForgetMissing forgets damaged and lost blocks that were last needed before a generation.
func (s *Store) ForgetMissing(generation uint32) error {
	all, err := s.Missing(math.MaxInt)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change(func(db *pebble.DB) error {
		b := s.newBatch(db)
		defer b.Close()
		for _, m := range all {
			at, err := lookUp(db, m.Hash)
			if errors.Is(err, ErrNotFound) || err == nil && !(at.damaged && at.used < generation) {
				continue
			}
			if err != nil {
				return err
			}
			if err := b.forget(m.Hash, at); err != nil {
				return err
			}
		}
		return b.commit()
	})
}

// drop removes the blocks whose current copies are in a pack, if fits accepts their places.
func (s *Store) drop(ctx context.Context, p *pack, fits func(place) bool) error {
	blocks, err := s.contents(p)
	if gone(err) {
		return s.losePack(p.number, err)
	}
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(blocks, 1024) { // small steps, because writes wait meanwhile
		if err := errors.Join(ctx.Err(), s.dropSome(chunk, fits)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) dropSome(blocks []found, fits func(place) bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change(func(db *pebble.DB) error {
		b := s.newBatch(db)
		defer b.Close()
		for _, f := range blocks {
			at, err := lookUp(db, f.hash)
			if errors.Is(err, ErrNotFound) || err == nil && !(at.sameCopy(f.at) && fits(at)) {
				continue
			}
			if err != nil {
				return err
			}
			if err := b.forget(f.hash, at); err != nil {
				return err
			}
		}
		return b.commit()
	})
}
