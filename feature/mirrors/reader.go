package mirrors

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

var errDenied = errors.New("on a denylist of this peer")

// reader gets the blocks of lists, and the blocks that the leader opens. It works on a full peer
// too.
type reader struct {
	ipld.NodeGetter // a session
	pins            *ipfs.LocalPins
	denies          func(cid.Cid) bool
	patient         *searchGroup
	// The providers of the source's root and of the item's root are asked too.
	top, root cid.Cid
}

// newReader returns a reader whose session ends with ctx.
func (m *Mirrors) newReader(ctx context.Context) reader {
	return reader{NodeGetter: merkledag.NewSession(ctx, m.peer.Node().DAG), pins: m.peer.LocalPins(),
		denies: m.o.DeniesBlock, patient: m.newSearchGroup(patience{})}
}

// below returns the reader for the blocks below a root.
func (r reader) below(root cid.Cid) reader {
	r.root = root
	return r
}

// Get implements ipld.NodeGetter. It waits for the stall time.
func (r reader) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	node, err := r.getWith(ctx, c, r.patient.downloader(func(lateBlock) {}))
	if errors.As(err, new(*ipfs.MissingError)) {
		err = fmt.Errorf("fetch %s: %w", c, ipfs.ErrNoProgress)
	}
	return node, err
}

// getWith uses get for a block that no member has.
func (r reader) getWith(ctx context.Context, c cid.Cid,
	get exchange.Downloader) (ipld.Node, error) {
	if r.denies(c) {
		return nil, fmt.Errorf("%s is %w", c, errDenied)
	}
	ctx = blocks.ForBulkReader(ctx)
	node, err := r.NodeGetter.Get(r.pins.BelowWith(ctx, get, r.root, r.top), c)
	if err != nil {
		return nil, fmt.Errorf("fetch %s: %w", c, cmp.Or(context.Cause(ctx), err))
	}
	return node, nil
}
