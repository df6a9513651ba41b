package rpc

import (
	"context"
	"net/http"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/commands"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins"
)

// Writes begins the writes of commands; see pins.Pinset.BeginWrite.
type Writes interface {
	BeginWrite(context.Context, pins.WriteOptions) (context.Context, pins.Write)
}

// withWrite runs each command that stores or fetches content within a pins.Write. The command may
// borrow the room of another member, unless it uses the files, which are on every peer. An upload
// is announced to its future holders if it pins all its blocks. Kubo's pin lock protects them.
func withWrite(writes Writes, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		o := pins.WriteOptions{
			Borrow:   traitsOf(commandOf(r)).stores && usesFiles(r) == filesUnused,
			Announce: pinsUpload(r),
		}
		if writes != nil && (o.Borrow || o.Announce) {
			ctx, write := writes.BeginWrite(r.Context(), o)
			defer write.End()
			r = r.WithContext(ctx)
		}
		next.ServeHTTP(w, r)
	})
}

// withBoundWrites runs a command on a node whose writes all belong to the request. An add stores
// some directories with context.TODO, which lacks the request's pins.Write.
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
