package packs

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
)

// Throttle is called before each read with its size. It waits to limit the load on the disk. An
// error aborts the check.
type Throttle func(ctx context.Context, bytes int) error

// Progress is the progress of a check of all blocks.
type Progress struct {
	Checked int64 // bytes of packs
	Total   int64
}

// Verify reads all blocks from the disk and marks damaged ones. It calls report after each pack.
func (s *Store) Verify(ctx context.Context, throttle Throttle, report func(Progress)) error {
	if err := s.verifyIndex(ctx); err != nil {
		return err
	}
	all := s.allPacks()
	var at Progress
	slow := s.cold.verifiedWithDisk()
	for _, e := range slow {
		at.Total += e.object.size
	}
	for _, p := range all {
		at.Total += p.size
	}
	for _, p := range all {
		if err := s.verifyPack(ctx, p.pack, throttle); err != nil {
			return err
		}
		at.Checked += p.size
		report(at)
	}
	if len(slow) > 0 {
		if err := s.cold.verifyObjects(ctx, slow, at, report); err != nil {
			return err
		}
	}
	return s.noteVerified()
}

type sizedPack struct {
	*pack
	size int64
}

// allPacks returns the packs sorted by number, with their current sizes.
func (s *Store) allPacks() []sizedPack {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]sizedPack, 0, len(s.packs))
	for _, p := range s.packs {
		all = append(all, sizedPack{p, p.end})
	}
	slices.SortFunc(all, func(a, b sizedPack) int { return cmp.Compare(a.number, b.number) })
	return all
}

// verifyIndex reads the whole index. A damaged one is rebuilt.
func (s *Store) verifyIndex(ctx context.Context) error {
	return s.read(func(db *database.DB) error {
		return eachLocation(db, func(multihash.Multihash, location) error { return ctx.Err() })
	})
}

// verifyPack checks the current copies of blocks in a pack.
func (s *Store) verifyPack(ctx context.Context, p *pack, throttle Throttle) error {
	dropPages(s.path(p.number, p.class), 0, 0) // so that the check reads the disk
	blocks, err := s.contents(p)
	if isPackLost(err) {
		return s.markPackLost(p.number, err)
	}
	if err != nil {
		return err
	}
	checked := int64(0)
	for _, f := range blocks {
		at, err := s.find(f.hash)
		if errors.Is(err, ErrNotFound) || err == nil && !at.sameCopy(f.at) {
			continue
		}
		if err == nil {
			err = s.verifyBlock(ctx, f.hash, at, throttle)
		}
		if err != nil {
			return err
		}
		checked += packedSize(f.hash, at.length)
	}
	s.mu.Lock()
	rest := p.live - checked
	s.mu.Unlock()
	if rest <= 0 {
		return nil
	}
	return s.verifyUnlisted(ctx, p, throttle)
}

// verifyUnlisted checks all blocks that the index has in a pack. A scan of the pack misses damaged
// ones.
func (s *Store) verifyUnlisted(ctx context.Context, p *pack, throttle Throttle) error {
	var blocks []packEntry
	err := s.read(func(db *database.DB) error {
		blocks = nil
		return eachLocation(db, func(hash multihash.Multihash, at location) error {
			if at.pack == p.number {
				blocks = append(blocks, packEntry{slices.Clone(hash), at})
			}
			return ctx.Err()
		})
	})
	for _, f := range blocks {
		if err == nil {
			err = s.verifyBlock(ctx, f.hash, f.at, throttle)
		}
	}
	return err
}

func (s *Store) verifyBlock(ctx context.Context, hash multihash.Multihash, at location,
	throttle Throttle) error {
	if at.damaged {
		return nil
	}
	if err := throttle(ctx, int(at.length)); err != nil {
		return err
	}
	_, err := s.readBlock(nil, at)
	if errors.Is(err, errDamaged) {
		_, err = s.markDamaged(hash, at, err)
	}
	if errors.Is(err, ErrCold) { // its file has gone meanwhile
		return nil
	}
	return err
}
