package ipfs

import (
	"context"
	"sync"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

const (
	// maxUnweighed bounds the removed roots that wait for their estimate.
	maxUnweighed = 4096
	// pinOverhead stands for the headers of a small pin's block in its pack.
	pinOverhead = 128
)

// unpinnedBytes estimates how much garbage the removals of local pins have left, so that small ones
// start no walk. The estimate trusts the sizes in a root's links. A wrong one only moves a walk.
type unpinnedBytes struct {
	mu        sync.Mutex
	unweighed []cid.Cid
	weighed   uint64 // since the start; only differences matter, so it may wrap around
}

// add notes a removal. It reads nothing.
func (u *unpinnedBytes) add(root cid.Cid) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.unweighed) == maxUnweighed {
		u.weighed += unknownSize
		u.unweighed = nil
	}
	u.unweighed = append(u.unweighed, root)
}

// total returns the sum of the estimates so far, and whether removals wait for theirs.
func (u *unpinnedBytes) total() (bytes uint64, partial bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.weighed, len(u.unweighed) > 0
}

// weighRemovals estimates the sizes of the latest removed pins, and returns the new total.
func (p *LocalPins) weighRemovals(ctx context.Context) uint64 {
	u := &p.pinner.table.unpinned
	u.mu.Lock()
	roots := u.unweighed
	u.unweighed = nil
	u.mu.Unlock()
	var bytes uint64
	for _, root := range roots {
		if bytes < unknownSize {
			bytes += p.claimedSize(blocks.CacheOnly(ctx), root)
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.weighed += bytes
	return u.weighed
}

// claimedSize returns the size of a root and of its links, or unknownSize. It is 0 for a root that
// is not stored.
func (p *LocalPins) claimedSize(ctx context.Context, root cid.Cid) uint64 {
	size, err := p.node.Blockstore.GetSize(ctx, root)
	switch {
	case ipld.IsNotFound(err):
		return 0
	case err != nil:
		return unknownSize
	case root.Type() == cid.Raw || p.store.IsLeaf(root):
		return pinOverhead + uint64(size)
	}
	node, err := p.local.Get(ctx, root)
	if err != nil {
		return unknownSize
	}
	bytes := pinOverhead + uint64(size)
	for _, link := range node.Links() {
		if link.Size == 0 { // only dag-pb has sizes
			return unknownSize
		}
		bytes = min(bytes+min(link.Size, unknownSize), unknownSize)
	}
	return bytes
}
