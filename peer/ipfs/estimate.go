package ipfs

import (
	"context"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// maxTrustedLinkSize is the largest size in a link that EstimateSize does not check. It includes
// every leaf.
const maxTrustedLinkSize = 2 << 20

// EstimateSize estimates the bytes of a pin's distinct blocks; 0: unknown, because blocks are not
// local. Unlike Size it reads no leaves, and trusts the sizes in links to small subtrees. Those may
// be wrong, so the result serves for choosing holders, but not for quotas.
func (p *LocalPins) EstimateSize(ctx context.Context,
	pin clusterapi.Pin) (bytes uint64, err error) {
	ctx = blocks.CacheOnly(ctx) // a cached block stays cached
	visits := p.newVisits()
	defer visits.Close()
	visits.AnyVersion = true
	err = visits.Walk(ctx, pin.Cid.Cid, func(c cid.Cid) (large []cid.Cid, err error) {
		if c.Type() == cid.Raw || pin.MaxDepth == 0 {
			size, err := p.node.Blockstore.GetSize(ctx, c)
			bytes += uint64(max(0, size))
			return nil, err
		}
		node, err := p.local.Get(ctx, c)
		if err != nil {
			return nil, err
		}
		bytes += uint64(len(node.RawData()))
		for _, link := range node.Links() {
			if link.Size == 0 || link.Size > maxTrustedLinkSize {
				large = append(large, link.Cid)
			} else if added, err := visits.Add(link.Cid); err != nil {
				return nil, err
			} else if added {
				bytes += link.Size
			}
		}
		return large, nil
	})
	switch {
	case ipld.IsNotFound(err):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("estimate the size of %s: %w", pin.Cid, err)
	}
	return max(1, bytes), nil
}
