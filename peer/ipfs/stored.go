package ipfs

import (
	"context"
	"fmt"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// EachStored calls visit for every block in local at or below the roots, and for the missing blocks
// that those link to.
func EachStored(ctx context.Context, local ipld.NodeGetter, roots []cid.Cid,
	visit func(cid.Cid) error) error {
	ctx = blocks.ForReader(ctx) // a full store cannot keep a cached block
	seen := dags.Visits{AnyVersion: true}
	defer seen.Close()
	visitStored := func(c cid.Cid) ([]cid.Cid, error) {
		if err := visit(c); err != nil || c.Type() == cid.Raw {
			return nil, err
		}
		node, err := local.Get(ctx, c)
		if ipld.IsNotFound(err) {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("find the local blocks below %s: %w", c, err)
		}
		return dags.Links(node), nil
	}
	for _, root := range roots {
		if err := seen.Walk(ctx, root, visitStored); err != nil {
			return err
		}
	}
	return nil
}
