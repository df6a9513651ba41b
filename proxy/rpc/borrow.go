package rpc

import (
	"context"
	"net/http"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/commands"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/peer/ipfs"
)

// Borrower lets a request use the room of other members; see pins.Pinset.Borrow.
type Borrower interface {
	Borrow(ctx context.Context, o api.PinOptions) (_ context.Context, end func())
}

// borrowRoom makes commands that store or fetch content work on a full peer. That excludes the
// files, which are on every peer.
func borrowRoom(borrower Borrower, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if borrower != nil && traitsOf(commandOf(r)).stores && usesFiles(r) == filesUnused {
			ctx, end := borrower.Borrow(r.Context(), api.PinOptions{})
			defer end()
			r = r.WithContext(ctx)
		}
		next.ServeHTTP(w, r)
	})
}

// withBoundWrites runs a command on a node whose writes all belong to the request. An add stores
// some directories with context.TODO, which has no loan.
func withBoundWrites(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		usual, ok := env.(*commands.Context)
		if !ok {
			return run(req, res, env)
		}
		bound := func() (*core.IpfsNode, error) {
			node, err := usual.GetNode()
			if err != nil {
				return nil, err
			}
			node = ipfs.CopyNode(node)
			node.BaseBlocks = boundStore{node.BaseBlocks, req.Context}
			node.Blockstore = blockstore.NewGCBlockstore(boundStore{node.Blockstore, req.Context},
				node.Blockstore)
			return node, nil
		}
		return run(req, res, &commands.Context{ConfigRoot: usual.ConfigRoot, ReqLog: usual.ReqLog,
			Plugins: usual.Plugins, ConstructNode: bound})
	}
}

// boundStore is a blockstore that uses its own context for writes outside a request.
type boundStore struct {
	blockstore.Blockstore
	ctx context.Context
}

// Put implements blockstore.Blockstore.
func (s boundStore) Put(ctx context.Context, b blocks.Block) error {
	if _, ofRequest := acksOf(ctx); !ofRequest {
		ctx = s.ctx
	}
	return s.Blockstore.Put(ctx, b)
}
