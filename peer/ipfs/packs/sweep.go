package packs

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/loops"
)

const (
	// stepBlocks bounds one step of a sweep, an eviction or a compaction. A step holds the store's
	// lock, which a small add takes about ten times.
	stepBlocks = 16
	// stepBytes bounds the data in one step of a compaction or an eviction.
	stepBytes = 1 << 20
	// SweptWaste is the share of removed blocks that stays in a pack after a sweep. Freeing less is
	// not worth a copy of the others.
	SweptWaste = 0.1
)

// NextGeneration begins a generation and returns it. Blocks that are put or read as Kept after that
// belong to it. It needs no sync: a crash that loses it loses the later entries too.
func (s *Store) NextGeneration() (uint32, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.generation.Load() + 1
	err := s.change(func(db *database.DB) error {
		return db.Set([]byte{keyGeneration}, binary.BigEndian.AppendUint32(nil, next), pebble.NoSync)
	})
	if err == nil {
		s.generation.Store(next)
	}
	return next, err
}

// Generation returns the current generation.
func (s *Store) Generation() uint32 { return s.generation.Load() }

// Garbage selects the removable blocks: those that Spared does not name, and that are cached or
// were last needed before a generation.
type Garbage struct {
	Before uint32
	Spared func(multihash.Multihash) bool
}

// UnusedSince reports whether a block is only cached, or was last needed before a generation. The
// error is ErrNotFound for a block that is in no pack.
func (s *Store) UnusedSince(hash multihash.Multihash, generation uint32) (bool, error) {
	at, err := s.find(hash)
	return err == nil && at.unusedSince(generation), err
}

func (l location) unusedSince(generation uint32) bool {
	return l.class == Cached || l.used < generation
}

// SweptBlock is a block that Sweep has removed.
type SweptBlock struct {
	Hash multihash.Multihash
	Size int
}

// Sweep removes all garbage, and calls removed for each block, unless it is nil. A block that is
// needed meanwhile stays. Reclaim frees the space.
func (s *Store) Sweep(ctx context.Context, g Garbage, removed func(SweptBlock) error) error {
	return s.sweep(ctx, g, func(location) bool { return true }, removed)
}

// sweep is Sweep for the garbage in some locations.
func (s *Store) sweep(ctx context.Context, g Garbage, within func(location) bool,
	removed func(SweptBlock) error) error {
	goes := func(at location) bool { return !at.damaged && at.unusedSince(g.Before) && within(at) }
	var step []multihash.Multihash
	remove := func() error {
		gone, err := s.forgetAll(step, goes)
		step = step[:0]
		for i := 0; i < len(gone) && err == nil && removed != nil; i++ {
			err = removed(gone[i])
		}
		return err
	}
	err := s.eachEntry(ctx, func(hash multihash.Multihash, at location) error {
		if !goes(at) || g.Spared(hash) {
			return nil
		}
		if step = append(step, bytes.Clone(hash)); len(step) < stepBlocks {
			return nil
		}
		return remove()
	})
	if err != nil {
		return err
	}
	return remove()
}

// forgetAll deletes the entries of different blocks, as far as they match now.
func (s *Store) forgetAll(hashes []multihash.Multihash,
	matches func(location) bool) (gone []SweptBlock, err error) {
	err = s.edit(func(b batch) error {
		gone = nil
		for _, hash := range hashes {
			err := b.forgetIf(hash, func(at location) bool {
				if matches(at) {
					gone = append(gone, SweptBlock{hash, int(at.length)})
				}
				return matches(at)
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	return gone, err
}

// eachEntry calls f for every entry of a snapshot. The hash is valid during the call.
func (s *Store) eachEntry(ctx context.Context, f func(multihash.Multihash, location) error) error {
	x, release, err := s.acquire()
	if err != nil {
		return err
	}
	defer release()
	loop := loops.Of(ctx)
	return eachLocation(x.db, func(hash multihash.Multihash, at location) error {
		loop.Advance()
		if err := ctx.Err(); err != nil {
			return err
		}
		return f(hash, at)
	})
}

// GarbageSize is a measurement of the kept blocks that a Garbage does not spare.
type GarbageSize struct {
	Garbage int64 // bytes that a sweep would remove
	Recent  int64 // bytes that were needed later, but not in the current generation
	byPack  map[uint32]int64
}

// Measure measures the garbage among the kept blocks, and calls each for its blocks. The hash is
// valid during the call.
func (s *Store) Measure(ctx context.Context, g Garbage,
	each func(multihash.Multihash)) (GarbageSize, error) {
	u, current := GarbageSize{byPack: make(map[uint32]int64)}, s.generation.Load()
	err := s.eachEntry(ctx, func(hash multihash.Multihash, at location) error {
		switch size := packedSize(hash, at.length); {
		case at.class != Kept || at.damaged || at.used >= current || g.Spared(hash):
		case at.used < g.Before:
			each(hash)
			u.Garbage += size
			u.byPack[at.pack] += size
		default:
			u.Recent += size
		}
		return nil
	})
	return u, err
}

// Free removes the garbage of the oldest packs of kept blocks, until the given bytes are free. It
// returns the number of freed bytes. With a place it removes all garbage, because either the disk
// or the place may be short, and each has its own packs.
func (s *Store) Free(ctx context.Context, g Garbage, bytes int64) (freed int64, err error) {
	s.mu.Lock()
	err = s.rotate()
	s.mu.Unlock()
	if err != nil {
		return 0, err
	}
	u, err := s.Measure(ctx, g, func(multihash.Multihash) {})
	if err != nil {
		return 0, fmt.Errorf("measure the unneeded blocks: %w", err)
	}
	held := s.Stats().Held()
	if last := s.lastToSweep(u, bytes); u.Garbage > 0 {
		err = s.sweep(ctx, g, func(at location) bool { return at.class == Kept && at.pack <= last }, nil)
		if err != nil {
			return 0, fmt.Errorf("remove the unneeded blocks: %w", err)
		}
	}
	freed, err = s.Reclaim(ctx, SweptWaste)
	if s.cold != nil {
		freed = max(freed, held-s.Stats().Held())
	}
	return freed, err
}

// lastToSweep returns the number of the pack up to which a sweep frees the given bytes.
func (s *Store) lastToSweep(u GarbageSize, bytes int64) (last uint32) {
	if s.cold != nil {
		return math.MaxUint32
	}
	all := s.sealed(func(p *pack) bool { return p.class == Kept })
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := 0; i < len(all) && bytes > 0; i++ {
		p := all[i]
		if waste := p.end - p.live + u.byPack[p.number]; float64(waste) > SweptWaste*float64(p.end) {
			bytes -= waste
		}
		last = p.number
	}
	return last
}

// ForgetMissing forgets the damaged and lost blocks that are garbage. It spares those that
// the place may only just have sent wrongly.
func (s *Store) ForgetMissing(g Garbage) error {
	all, err := s.Missing(nil, math.MaxInt)
	if err != nil {
		return err
	}
	var unneeded []multihash.Multihash
	for _, m := range all {
		if !g.Spared(m.Hash) && !s.cold.mayReturn(m.Hash) {
			unneeded = append(unneeded, m.Hash)
		}
	}
	_, err = s.forgetAll(unneeded, func(at location) bool { return at.damaged && at.used < g.Before })
	return err
}
