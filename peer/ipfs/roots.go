package ipfs

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

const (
	// rootsBytes ends a call of FetchRoots. Large roots gain nothing from it.
	rootsBytes   = 16 << 20
	rootsTimeout = time.Second
)

// FetchRoots fetches the missing roots of many pins from members, and stores them together. For a
// small pin that costs a fraction of a fetch. It is only an optimization: it may skip any root, and
// nothing protects the stored ones until their pins are fetched as usual.
func (p *LocalPins) FetchRoots(ctx context.Context, roots []cid.Cid) {
	members, err := Members(p.node)
	if err != nil {
		return
	}
	ctx = blocks.WithoutWaiting(ctx)
	fetchCtx, cancel := context.WithTimeout(exchange.Bulk(ctx), rootsTimeout)
	defer cancel()
	roots = slices.DeleteFunc(slices.Clone(roots), func(c cid.Cid) bool {
		here, err := p.node.Blockstore.Has(ctx, c)
		return here || err != nil
	})
	source, found := members.NewSource(), make([]block.Block, len(roots))
	var next, bytes atomic.Int64
	var workers sync.WaitGroup
	for range min(fetchWorkers, len(roots)) {
		workers.Go(func() {
			for fetchCtx.Err() == nil && bytes.Load() < rootsBytes {
				i := int(next.Add(1)) - 1
				if i >= len(roots) {
					return
				}
				if found[i], _, _ = source.Get(fetchCtx, roots[i]); found[i] != nil {
					bytes.Add(int64(len(found[i].RawData())))
				}
			}
		})
	}
	workers.Wait()
	found = slices.DeleteFunc(found, func(b block.Block) bool { return b == nil })
	_ = p.node.Blocks.AddBlocks(ctx, found) // the fetch of each pin reports a failure
}
