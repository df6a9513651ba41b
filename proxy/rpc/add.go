package rpc

import (
	"cmp"
	"context"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-datastore"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/repo"

	"github.com/underlay/underlay/peer/ipfs/dags"
)

// This file gives each add a blockstore of its own. It binds all writes to the request, and skips
// repeated ones: for one small file, kubo's adder stores three blocks with seven writes.

// withAddStore runs the add command on a node with an addStore.
func withAddStore(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		env = onNodeCopy(env, func(node *core.IpfsNode) error {
			recent := &recentBlocks{GCLocker: node.Blockstore}
			node.BaseBlocks = addStore{node.BaseBlocks, req.Context, recent}
			node.Blockstore = blockstore.NewGCBlockstore(
				addStore{node.Blockstore, req.Context, recent}, recent)
			if pins, _ := req.Options["pin"].(bool); pins {
				node.Repo = syncedByPin{node.Repo}
			}
			return nil
		})
		out := &drainingEmitter{ResponseEmitter: res}
		req.Context, out.cancel = context.WithCancel(req.Context)
		err := run(req, out, env)
		return cmp.Or(out.err, err)
	}
}

// drainingEmitter cancels an add whose output fails, and discards the remaining output. Kubo would
// return at once, and leave its adder blocked on that output forever, with the pin lock.
type drainingEmitter struct {
	cmds.ResponseEmitter
	cancel context.CancelFunc
	err    error
}

// Emit implements cmds.ResponseEmitter.
func (e *drainingEmitter) Emit(value any) error {
	if e.err == nil {
		e.err = e.ResponseEmitter.Emit(value)
	}
	if e.err != nil {
		e.cancel()
	}
	return nil
}

// addStore is the blockstore of one add.
type addStore struct {
	blockstore.Blockstore
	ctx    context.Context // of the request
	recent *recentBlocks
}

// Put implements blockstore.Blockstore.
func (s addStore) Put(ctx context.Context, b blocks.Block) error {
	// Kubo stores some directories with context.TODO, which is missing the request's pins.Write.
	if _, ofRequest := acksOf(ctx); !ofRequest {
		ctx = s.ctx
	}
	return s.recent.Once(b.Cid(), func() error { return s.Blockstore.Put(ctx, b) })
}

// PutMany implements blockstore.Blockstore. The last block of a file's last batch is its root.
func (s addStore) PutMany(ctx context.Context, all []blocks.Block) error {
	if request, ok := acksOf(s.ctx); ok {
		request.storing.RLock()
		defer request.storing.RUnlock()
	}
	err := s.Blockstore.PutMany(ctx, all)
	if err == nil && len(all) > 0 {
		s.recent.Add(all[len(all)-1].Cid())
	}
	return err
}

// recentBlocks has the CIDs of the latest blocks that an add has stored under its pin lock.
type recentBlocks struct {
	blockstore.GCLocker
	dags.RecentCIDs
}

// PinLock implements blockstore.GCLocker. An add locks once for each argument. The lock does not
// protect the blocks of earlier arguments, so they are forgotten.
func (r *recentBlocks) PinLock(ctx context.Context) blockstore.Unlocker {
	r.Clear()
	return r.GCLocker.PinLock(ctx)
}

// syncedByPin is the repository of an add that pins its content. Kubo's adder syncs the blocks just
// before the pin does. Beside other writes both syncs would reach the disk, so kubo's is skipped.
type syncedByPin struct{ repo.Repo }

// Datastore implements repo.Repo.
func (s syncedByPin) Datastore() repo.Datastore { return withoutBlockSync{s.Repo.Datastore()} }

type withoutBlockSync struct{ repo.Datastore }

// Sync implements datastore.Datastore.
func (w withoutBlockSync) Sync(ctx context.Context, prefix datastore.Key) error {
	if prefix == blockstore.BlockPrefix {
		return nil
	}
	return w.Datastore.Sync(ctx, prefix)
}
