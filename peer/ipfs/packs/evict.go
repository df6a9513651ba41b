package packs

import (
	"context"
	"fmt"
	"slices"
)

// Evict removes the oldest packs of cached blocks until the given bytes are free. It returns the
// number of freed bytes.
func (s *Store) Evict(ctx context.Context, bytes int64) (freed int64, err error) {
	for _, p := range s.sealed(func(p *pack) bool { return p.class == Cached }) {
		if freed >= bytes {
			break
		}
		size, rebuilds := p.end, s.counts.rebuilds.Load()
		err := s.drop(ctx, p)
		if err == nil {
			err = s.removePack(p, rebuilds)
		}
		if err != nil {
			return freed, fmt.Errorf("remove cached blocks of pack %d: %w", p.number, err)
		}
		freed += size
	}
	return freed, nil
}

// drop removes the blocks whose current copies are in a pack.
func (s *Store) drop(ctx context.Context, p *pack) error {
	blocks, err := s.contents(p)
	if gone(err) {
		return s.losePack(p.number, err)
	}
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(blocks, stepBlocks) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.dropSome(chunk); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) dropSome(blocks []found) error {
	return s.edit(func(b batch) error {
		for _, f := range blocks {
			if err := b.forgetIf(f.hash, f.at.sameCopy); err != nil {
				return err
			}
		}
		return nil
	})
}
