package rpc

import (
	"context"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// boundSessions is a DAG service whose sessions use their own context for reads that bring none.
// dag/stat reads every block below its root with context.TODO. Those reads would otherwise outlive
// their request, and fail on a full peer because they are not marked by Options.ForReads.
type boundSessions struct{ ipld.DAGService }

// Session implements merkledag.SessionMaker.
func (s boundSessions) Session(ctx context.Context) ipld.NodeGetter {
	return boundSession{merkledag.NewSession(ctx, s.DAGService), ctx}
}

type boundSession struct {
	ipld.NodeGetter
	ctx context.Context
}

// Get implements ipld.NodeGetter.
func (s boundSession) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if ctx == context.TODO() {
		ctx = s.ctx
	}
	return s.NodeGetter.Get(ctx, c)
}
