package exchange

import (
	"bytes"
	"context"

	blocks "github.com/ipfs/go-block-format"
	pool "github.com/libp2p/go-buffer-pool"

	"github.com/underlay/underlay/internal/callopts"
)

// minScratch is the size of the smallest block that is received in a reused buffer.
const minScratch = 64 << 10

// scratch is the reused buffer of a block that is fetched only to be stored. Without it, a large
// add on three peers takes 12 % more processor time, and allocates more than TestCosts allows.
type scratch struct {
	block blocks.Block // nil: no member has sent a large block
}

// WithPooledBuffer returns the context for one call of GetBlock, whose caller stores the block and
// then calls release. A large block from a member is invalid from then on, because its buffer is
// reused.
func WithPooledBuffer(ctx context.Context) (_ context.Context, release func()) {
	s := new(scratch)
	return callopts.With(ctx, func(o *callOptions) { o.scratch = s }), func() {
		if s.block != nil {
			pool.Put(s.block.RawData())
			s.block = nil
		}
	}
}

// scratchOf returns the scratch for a block that is fetched with ctx, or nil.
func (m *members) scratchOf(ctx context.Context) *scratch {
	if !m.reuseBuffers {
		return nil
	}
	return optionsOf(ctx).scratch
}

// isScratch reports whether the data of a block that was fetched with ctx is about to be reused.
func (m *members) isScratch(ctx context.Context, b blocks.Block) bool {
	s := m.scratchOf(ctx)
	return s != nil && s.block != nil && s.block.Cid() == b.Cid()
}

// notifyOfScratch wakes the searches that wait for a block in a reused buffer. The wider network's
// exchange passes the data on to them, so it gets a copy. Without a search it gets nothing, and
// outside nodes find the block when they ask again.
func (x *Exchange) notifyOfScratch(ctx context.Context, b blocks.Block) error {
	if x.searches.Load() == 0 {
		return nil
	}
	copied, err := blocks.NewBlockWithCid(bytes.Clone(b.RawData()), b.Cid())
	if err != nil {
		return err
	}
	return x.bitswap.NotifyNewBlocks(ctx, copied)
}

// newBuffer returns a buffer for a block. A pooled one need not be cleared and collected, but its
// capacity is up to twice its length.
func newBuffer(length int, pooled bool) []byte {
	if pooled && length >= minScratch {
		return pool.Get(length)
	}
	return make([]byte, length)
}
