package ipfs

import (
	"context"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/dags"
)

// Size returns the bytes of a pin's distinct blocks: those of its DAG, or its one block if it is
// direct. known is false if some are not stored locally. It stops early when the sum exceeds most,
// unless most is 0.
func (p *LocalPins) Size(ctx context.Context, pin clusterapi.Pin,
	most uint64) (bytes uint64, known bool, err error) {
	visits := p.newVisits()
	defer visits.Close()
	visits.AnyVersion = true
	err = visits.Walk(ctx, pin.Cid.Cid, func(c cid.Cid) ([]cid.Cid, error) {
		if most > 0 && bytes > most {
			return nil, nil
		}
		size, links, err := p.block(ctx, c)
		if err != nil {
			return nil, err
		}
		bytes += size
		if pin.MaxDepth == 0 {
			return nil, nil
		}
		return links, nil
	})
	switch {
	case ipld.IsNotFound(err):
		return 0, false, nil
	case err != nil:
		return 0, false, fmt.Errorf("measure %s: %w", pin.Cid, err)
	}
	return bytes, true, nil
}

// block returns the size and the links of a local block. It reads no known leaf.
func (p *LocalPins) block(ctx context.Context, c cid.Cid) (uint64, []cid.Cid, error) {
	if c.Type() == cid.Raw || p.store.IsLeaf(c) {
		size, err := p.node.Blockstore.GetSize(ctx, c)
		if err != nil {
			return 0, nil, err
		}
		return uint64(size), nil, nil
	}
	node, err := p.local.Get(ctx, c)
	if err != nil {
		return 0, nil, err
	}
	return uint64(len(node.RawData())), dags.Links(node), nil
}

// LocalLinks returns the links of a local block. It reads no known leaf.
func (p *LocalPins) LocalLinks(ctx context.Context, c cid.Cid) ([]*ipld.Link, error) {
	if c.Type() == cid.Raw || p.store.IsLeaf(c) {
		return nil, nil
	}
	node, err := p.local.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	return node.Links(), nil
}
