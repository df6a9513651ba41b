package pins

import (
	"context"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// Store is a callback that stores the blocks of a write, using the context that it gets, and
// returns their roots. Blocks below the roots may be on other members.
type Store = func(context.Context, Write, ipld.DAGService) ([]clusterapi.Cid, error)

// DecideFor is a Decide that also gets the payer of the commit, for CheckPayer.
type DecideFor = func(context.Context, authz.Owner) ([]records.Use, []pinset.Op, error)

// StoreAndClaim stores content with store, and commits a change with CommitUses. It returns when
// enough peers hold the content. store may be nil if the change has no new content. It runs once,
// even if decide names another payer with CheckPayer.
func (p *Pinset) StoreAndClaim(ctx context.Context, o consensus.CommitOptions, owner string,
	store Store, decide DecideFor) error {
	if err := authz.CheckOwner(ctx); err != nil {
		return err
	}
	await, err := p.storeAndCommit(ctx, o, owner, store, decide)
	if err != nil {
		return err
	}
	return await(ctx)
}

func (p *Pinset) storeAndCommit(ctx context.Context, o consensus.CommitOptions, owner string,
	store Store, decide DecideFor) (await func(context.Context) error, err error) {
	var w Write
	var gained []NewContent
	if store != nil {
		ctx, w = p.BeginWrite(ctx,
			WriteOptions{Protect: true, Spill: true, Owner: owner, Announce: true})
		defer w.End()
		roots, err := store(ctx, w, p.o.DAG)
		if err != nil {
			return nil, err
		}
		for _, root := range roots {
			gained = append(gained, NewContent{Cid: root})
		}
	}
	w.options = o
	err = FollowPayer(o.PayerFor(ctx), func(payer authz.Owner) (err error) {
		w.options.Payer = &payer
		await, err = p.commitUses(ctx, w, owner, gained,
			func(ctx context.Context) ([]records.Use, []pinset.Op, error) { return decide(ctx, payer) })
		return err
	})
	return await, err
}

// Stage stores content without a pin. store must return one root, whose blocks are protected from
// garbage collection until release is called.
func (p *Pinset) Stage(ctx context.Context, store Store) (release func(), err error) {
	// Protect the new blocks from garbage collection until their root has a hold of its own.
	defer p.o.Node.Protect()()
	ctx, w := p.BeginWrite(ctx, WriteOptions{Spill: true})
	roots, err := store(ctx, w, p.o.DAG)
	if err != nil {
		w.End()
		return nil, err
	}
	endHold := p.o.Node.Hold(roots[0].Cid)
	return func() {
		endHold()
		w.End()
	}, nil
}
