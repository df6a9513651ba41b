package rpc

import (
	"context"
	"slices"
	"sync"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/commands"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/peer/ipfs"
)

// This file gives each add a blockstore of its own. It binds all writes to the request, and skips
// repeated ones: for one small file, kubo's adder stores three blocks with seven writes.

// withAddStore runs the add command on a node with an addStore.
func withAddStore(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		usual, ok := env.(*commands.Context)
		if !ok {
			return run(req, res, env)
		}
		own := func() (*core.IpfsNode, error) {
			node, err := usual.GetNode()
			if err != nil {
				return nil, err
			}
			recent := &recentBlocks{GCLocker: node.Blockstore}
			node = ipfs.CopyNode(node)
			node.BaseBlocks = addStore{node.BaseBlocks, req.Context, recent}
			node.Blockstore = blockstore.NewGCBlockstore(
				addStore{node.Blockstore, req.Context, recent}, recent)
			return node, nil
		}
		return run(req, res, &commands.Context{ConfigRoot: usual.ConfigRoot, ReqLog: usual.ReqLog,
			Plugins: usual.Plugins, ConstructNode: own})
	}
}

// addStore is the blockstore of one add.
type addStore struct {
	blockstore.Blockstore
	ctx    context.Context // of the request
	recent *recentBlocks
}

// Put implements blockstore.Blockstore.
func (s addStore) Put(ctx context.Context, b blocks.Block) error {
	if s.recent.has(b.Cid()) {
		return nil
	}
	// Kubo stores some directories with context.TODO, which lacks the request's pins.Write.
	if _, ofRequest := acksOf(ctx); !ofRequest {
		ctx = s.ctx
	}
	err := s.Blockstore.Put(ctx, b)
	if err == nil {
		s.recent.add(b.Cid())
	}
	return err
}

// PutMany implements blockstore.Blockstore. The last block of a file's last batch is its root.
func (s addStore) PutMany(ctx context.Context, all []blocks.Block) error {
	err := s.Blockstore.PutMany(ctx, all)
	if err == nil && len(all) > 0 {
		s.recent.add(all[len(all)-1].Cid())
	}
	return err
}

// recentBlocks has the CIDs of the latest blocks that an add has stored under its pin lock.
type recentBlocks struct {
	blockstore.GCLocker
	mu   sync.Mutex
	cids [4]cid.Cid // the latest first
}

// PinLock implements blockstore.GCLocker. An add locks once for each argument. The lock does not
// protect the blocks of earlier arguments, so they are forgotten.
func (r *recentBlocks) PinLock(ctx context.Context) blockstore.Unlocker {
	r.mu.Lock()
	clear(r.cids[:])
	r.mu.Unlock()
	return r.GCLocker.PinLock(ctx)
}

func (r *recentBlocks) has(c cid.Cid) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.cids[:], c)
}

func (r *recentBlocks) add(c cid.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	copy(r.cids[1:], r.cids[:])
	r.cids[0] = c
}
