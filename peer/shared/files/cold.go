package files

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// confirmCold returns when this peer's cold copies of some blocks count for a change. The first
// inlineLimit bytes count as after a put. The rest may be of any size, so it costs no request, and
// counts unless the place is in doubt.
func (s *fileSystem) confirmCold(ctx context.Context, cids []cid.Cid) error {
	if !s.blocks.cold.Enabled() || len(cids) == 0 {
		return nil
	}
	first := 0
	for total := 0; first < len(cids) && total < inlineLimit; first++ {
		size, err := s.blocks.GetSize(ctx, cids[first])
		if err != nil {
			return fmt.Errorf("look up block %s of the change: %w", cids[first], err)
		}
		total += size
	}
	for _, c := range cids[first:] {
		if err := s.blocks.cold.Doubt(c); err != nil {
			return fmt.Errorf("count the cold block %s: %w", c, err)
		}
	}
	return s.confirmObjects(ctx, cids[:first])
}

// confirmObjects stores those cold blocks again on whose objects a put may not rely.
func (s *fileSystem) confirmObjects(ctx context.Context, cids []cid.Cid) error {
	source := s.blocks.members.NewSource()
	var stored atomic.Bool
	g, gctx := errgroup.WithContext(ctx)
	// Neighbours share an object. With a range for each worker, the requests are concurrent.
	for part := range slices.Chunk(cids, (len(cids)+walkWorkers-1)/walkWorkers) {
		g.Go(func() error {
			for _, c := range part {
				if err := gctx.Err(); err != nil {
					return err
				}
				if !s.blocks.cold.IsUnconfirmed(c) {
					continue
				}
				stored.Store(true)
				if err := s.storeAgain(gctx, source, c); err != nil {
					return fmt.Errorf("store the cold block %s again: %w", c, err)
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil || !stored.Load() {
		return err
	}
	return s.opts.Sync(ctx)
}

// storeAgain reads a block from the place or from a member, and puts it.
func (s *fileSystem) storeAgain(ctx context.Context, source *exchange.Source, c cid.Cid) error {
	block, unread := s.blocks.Get(ctx, c)
	if unread != nil {
		var err error
		if block, _, err = source.Get(ctx, c); block == nil {
			return cmp.Or(err, unread)
		}
	}
	return s.blocks.Put(ctx, block)
}
