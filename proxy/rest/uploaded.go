package rest

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/adder"
	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/adding"
)

var errNoFile = badRequest("the upload has no file")

// uploaded stores the blocks of an upload and pins its roots. The adder of IPFS Cluster uses it.
type uploaded struct {
	adder.BaseDAGService
	cluster Cluster
	params  api.AddParams
	holders []peer.ID
	blocks  *ipld.Batch
	release func()
	roots   []api.Cid
	names   map[api.Cid]string // of the roots

	incomplete map[api.Cid]bool // roots of CAR files that lack blocks
}

var _ adder.ClusterDAGService = (*uploaded)(nil)

func (a *handlers) newUpload(ctx context.Context, p api.AddParams, holders []peer.ID) *uploaded {
	fetching := holders
	if p.NoPin {
		fetching = nil
	}
	ctx, to, release := a.Cluster.Uploads(ctx, fetching)
	return &uploaded{cluster: a.Cluster, params: p, holders: holders, blocks: ipld.NewBatch(ctx, to),
		release: release}
}

// Add implements ipld.DAGService. The adder may change a directory while the batch stores it.
func (u *uploaded) Add(ctx context.Context, node ipld.Node) error {
	return u.blocks.Add(ctx, fixedNode{Node: node, raw: node.RawData(), cid: node.Cid()})
}

// AddMany implements ipld.DAGService.
func (u *uploaded) AddMany(ctx context.Context, nodes []ipld.Node) error {
	for _, node := range nodes {
		if err := u.Add(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// fixedNode is a node with the bytes that it had when it was added.
type fixedNode struct {
	ipld.Node
	raw []byte
	cid cid.Cid
}

// RawData implements blocks.Block.
func (n fixedNode) RawData() []byte { return n.raw }

// Cid implements blocks.Block.
func (n fixedNode) Cid() cid.Cid { return n.cid }

// Allocations implements adder.ClusterDAGService.
func (u *uploaded) Allocations() []peer.ID { return u.holders }

// Finalize implements adder.ClusterDAGService. The adder calls it with the last root only, so
// finish pins the roots instead.
func (u *uploaded) Finalize(_ context.Context, root api.Cid) (api.Cid, error) {
	if !root.Defined() {
		return root, errNoFile
	}
	return root, nil
}

// Close lets garbage collections remove unpinned blocks. It may be called twice.
func (u *uploaded) Close() error { u.release(); return nil }

// finish pins the roots and waits until enough peers hold them.
func (u *uploaded) finish(ctx context.Context) error {
	if err := u.blocks.Commit(); err != nil {
		return fmt.Errorf("store the upload: %w", err)
	}
	u.incomplete = make(map[api.Cid]bool)
	if u.params.Format == "car" {
		for _, c := range u.roots {
			whole, err := u.cluster.Whole(ctx, c)
			if err != nil {
				return fmt.Errorf("look for the blocks below %s: %w", c, err)
			}
			u.incomplete[c] = !whole
		}
	}
	if u.params.NoPin {
		return nil
	}
	var awaits []func(context.Context) error
	for _, c := range u.roots {
		await, err := u.cluster.PinUploaded(u.called(ctx, c), c, u.params.PinOptions, u.holders)
		if err != nil {
			return fmt.Errorf("pin added root %s: %w", c, err)
		}
		awaits = append(awaits, await)
	}
	// Other holders may wait for a garbage collection, which in turn waits for this lock.
	u.release()
	var errs []error
	for _, await := range awaits {
		errs = append(errs, await(ctx))
	}
	return errors.Join(errs...)
}

// called adds the name of a root to the context of its pin, if withNames asks for that.
func (u *uploaded) called(ctx context.Context, root api.Cid) context.Context {
	if ctx.Value(namesKey{}) == nil {
		return ctx
	}
	return adding.Call(ctx, u.names[root])
}
