package ipfs

import (
	"context"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// countedDAG counts the nodes that are read in its session. It skips reading leaves that this
// process has stored, and the parts of a base. It exists because a context holds only one tracker,
// and the tracker of a command belongs to its client.
type countedDAG struct {
	ipld.DAGService
	session  ipld.NodeGetter
	store    *blocks.Store // may be nil
	base     *difference   // may be nil
	progress *merkledag.ProgressTracker
	gap      *firstGap // may be nil
}

// Session implements merkledag.SessionMaker.
func (d countedDAG) Session(context.Context) ipld.NodeGetter { return d }

// Get implements ipld.NodeGetter.
func (d countedDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if d.base.inBase(c) {
		return leaf{}, nil
	}
	if d.store != nil && c.Type() == cid.Raw {
		if size, err := d.store.Stored(c.Hash()); err == nil {
			d.progress.Update(uint64(size))
			return leaf{size: size}, nil
		}
	}
	d.gap.check(ctx, c)
	node, err := d.session.Get(ctx, c)
	if err == nil {
		d.progress.Update(uint64(len(node.RawData())))
		d.base.visit(ctx, node)
	}
	return node, err
}

// leaf is a node without links. Only its size is known.
type leaf struct {
	ipld.Node
	size int
}

// Links implements ipld.Node.
func (leaf) Links() []*ipld.Link { return nil }

// RawData returns zeros. A client's tracker uses only the length.
func (l leaf) RawData() []byte { return make([]byte, l.size) }
