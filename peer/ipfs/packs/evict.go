package packs

import (
	"context"
	"fmt"
)

// Evict removes the oldest packs of cached blocks until the given bytes are free. It returns the
// number of freed bytes.
func (s *Store) Evict(ctx context.Context, bytes int64) (freed int64, err error) {
	for _, p := range s.sealed(func(p *pack) bool { return p.class == Cached }) {
		if freed >= bytes {
			break
		}
		size := p.end
		if err := s.emptyPack(ctx, p, s.drop); err != nil {
			return freed, fmt.Errorf("remove cached blocks of pack %d: %w", p.number, err)
		}
		freed += size
	}
	return freed, nil
}

// drop removes blocks from the index, unless they have another copy by now.
func (s *Store) drop(blocks []packEntry) error {
	return s.edit(func(b batch) error {
		for _, f := range blocks {
			if err := b.forgetIf(f.hash, f.at.sameCopy); err != nil {
				return err
			}
		}
		return nil
	})
}
