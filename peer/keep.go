package peer

import (
	"context"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
)

// storing stores blocks on this peer's node, and returns their roots. Blocks below them may be on
// other members.
type storing = func(context.Context, ipld.DAGService) ([]api.Cid, error)

// Keep is pins.Exchange for the content that store returns; nil: none. It returns when enough peers
// hold that.
func (a API) Keep(ctx context.Context, owner string, store storing,
	decide func(context.Context) ([]records.Use, []consensus.Op, error)) error {
	await, err := a.exchange(ctx, owner, store, decide)
	if err != nil {
		return err
	}
	return await(ctx)
}

func (a API) exchange(ctx context.Context, owner string, store storing,
	decide func(context.Context) ([]records.Use, []consensus.Op, error)) (
	await func(context.Context) error, err error) {
	if store == nil {
		return a.Exchange(ctx, owner, nil, nil, decide)
	}
	lock := a.peer.node.Blockstore.PinLock(ctx)
	defer func() { lock.Unlock(ctx) }()
	ctx, end := a.peer.ahead.Begin(ctx)
	defer end()
	roots, err := store(ctx, a.peer.node.DAG)
	if err != nil {
		return nil, err
	}
	return a.Exchange(ctx, owner, roots, func(ctx context.Context) (resume func()) {
		lock.Unlock(ctx)
		return func() { lock = a.peer.node.Blockstore.PinLock(ctx) }
	}, decide)
}

// Stage protects the one root that store returns from collections, until release is called.
func (a API) Stage(ctx context.Context, store storing) (release func(), err error) {
	defer a.peer.node.Blockstore.PinLock(ctx).Unlock(ctx)
	roots, err := store(ctx, a.peer.node.DAG)
	if err != nil {
		return nil, err
	}
	return a.peer.pins.HoldPart(roots[0].Cid), nil
}

// Sealer encrypts replicated values with the cluster's data key.
func (p *Peer) Sealer() records.Sealer { return p.secrets }
