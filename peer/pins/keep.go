package pins

import (
	"context"
	"sync"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
)

// Store stores blocks with the given context, and returns their roots. Blocks below them may be on
// other members.
type Store = func(context.Context, ipld.DAGService) ([]api.Cid, error)

// Keep is CommitUses for the content that store returns. store may be nil if there is no content.
// Keep returns when enough peers hold it.
func (p *Pinset) Keep(ctx context.Context, owner string, store Store, decide Decide) error {
	if err := consensus.CheckOwner(ctx); err != nil {
		return err
	}
	await, err := p.storeAndCommit(ctx, owner, store, decide)
	if err != nil {
		return err
	}
	return await(ctx)
}

func (p *Pinset) storeAndCommit(ctx context.Context, owner string, store Store,
	decide Decide) (await func(context.Context) error, err error) {
	if store == nil {
		return p.CommitUses(ctx, owner, nil, decide)
	}
	ctx, release := p.protectAndBorrow(ctx, owner, api.PinOptions{})
	defer release()
	ctx, end := p.o.Prefetcher.Begin(ctx)
	defer end()
	roots, err := store(ctx, p.o.DAG)
	if err != nil {
		return nil, err
	}
	gained := make([]Gain, len(roots))
	for i, root := range roots {
		gained[i].Cid = root
	}
	return p.commitUses(ctx, owner, gained, decide)
}

// protectAndBorrow begins a request that stores or fetches content of an owner, for pins with these
// options. No collection removes its blocks until end is called.
func (p *Pinset) protectAndBorrow(ctx context.Context, owner string,
	o api.PinOptions) (_ context.Context, end func()) {
	release := p.o.Node.Protect()
	ctx, endLoan := p.borrowFor(ctx, owner, o)
	return ctx, func() {
		release()
		endLoan()
	}
}

// Stage protects store's single root from garbage collection until release is called.
func (p *Pinset) Stage(ctx context.Context, store Store) (release func(), err error) {
	defer p.o.Node.Protect()()
	ctx, endLoan := p.Borrow(ctx, api.PinOptions{})
	roots, err := store(ctx, p.o.DAG)
	if err != nil {
		endLoan()
		return nil, err
	}
	endHold := p.o.Node.Hold(roots[0].Cid)
	return func() {
		endHold()
		endLoan()
	}, nil
}

// Uploads returns the store for the blocks of an upload with these options: this peer's node, or
// another member's once it is full. The caller stores and pins them with the returned context. The
// holders fetch them while the upload runs. No collection removes them before release is called.
func (p *Pinset) Uploads(ctx context.Context, o api.PinOptions,
	holders []peer.ID) (_ context.Context, to ipld.DAGService, release func()) {
	prefetcher := *p.o.Prefetcher
	prefetcher.Holders = func(context.Context) ([]peer.ID, error) {
		return p.o.EarlyHolders(holders), nil
	}
	ctx, endRequest := p.protectAndBorrow(ctx, "", o)
	ctx, end := prefetcher.Begin(ctx)
	return ctx, p.o.DAG, sync.OnceFunc(func() {
		end()
		endRequest()
	})
}
