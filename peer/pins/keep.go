package pins

import (
	"context"
	"sync"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/ipfs"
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
	ctx, lock, release := p.lockAndBorrow(ctx, owner)
	defer release()
	ctx, end := p.o.Prefetcher.Begin(ctx)
	defer end()
	roots, err := p.storeYielding(ctx, lock.held, store)
	if err != nil {
		return nil, err
	}
	gained := make([]Gain, len(roots))
	for i, root := range roots {
		gained[i].Cid = root
	}
	return p.commitUses(ctx, owner, gained, lock.pause, decide)
}

// pinLock is a held pin lock of the node, which keeps garbage collection out.
type pinLock struct {
	locker blockstore.GCLocker
	held   blockstore.Unlocker
}

func (p *Pinset) lockPins(ctx context.Context) *pinLock {
	return &pinLock{p.o.Locker, p.o.Locker.PinLock(ctx)}
}

// lockAndBorrow takes the pin lock and begins a loan, for content of an owner. end ends both.
func (p *Pinset) lockAndBorrow(ctx context.Context,
	owner string) (_ context.Context, lock *pinLock, end func()) {
	lock = p.lockPins(ctx)
	borrowing, endLoan := p.borrowFor(ctx, owner, api.PinOptions{}, lock.pause)
	return borrowing, lock, func() {
		lock.release(ctx)
		endLoan()
	}
}

func (l *pinLock) release(ctx context.Context) { l.held.Unlock(ctx) }

// pause releases the lock until resume is called.
func (l *pinLock) pause(ctx context.Context) (resume func()) {
	l.release(ctx)
	return func() { l.held = l.locker.PinLock(ctx) }
}

// storeYielding runs store, which may take hours, and lets collections pass its pin lock meanwhile.
func (p *Pinset) storeYielding(ctx context.Context, lock blockstore.Unlocker,
	store Store) ([]api.Cid, error) {
	resume := ipfs.Yield(ctx, lock)
	defer resume()
	return store(ctx, p.o.DAG)
}

// Stage protects store's single root from garbage collection until release is called.
func (p *Pinset) Stage(ctx context.Context, store Store) (release func(), err error) {
	lock := p.lockPins(ctx)
	ctx, endLoan := p.Borrow(ctx, api.PinOptions{}, lock.pause)
	roots, err := p.storeYielding(ctx, lock.held, store)
	if err != nil {
		lock.release(ctx)
		endLoan()
		return nil, err
	}
	endHold := p.o.Node.HoldPart(roots[0].Cid)
	lock.release(ctx)
	return func() {
		endHold()
		endLoan()
	}, nil
}

// Uploads returns the store for the blocks of an upload with these options: this peer's node, or
// another member's once it is full. The caller stores and pins them with the returned context. The
// holders fetch them while the upload runs. No collection removes them before release is called.
// The caller calls stored before it pins them.
func (p *Pinset) Uploads(ctx context.Context, o api.PinOptions,
	holders []peer.ID) (_ context.Context, to ipld.DAGService, stored, release func()) {
	prefetcher := *p.o.Prefetcher
	prefetcher.Holders = func(context.Context) ([]peer.ID, error) {
		return p.o.EarlyHolders(holders), nil
	}
	lock := p.o.Locker.PinLock(ctx)
	ctx, endLoan := p.Borrow(ctx, o, func(ctx context.Context) func() { return ipfs.Yield(ctx, lock) })
	ctx, end := prefetcher.Begin(ctx)
	release = sync.OnceFunc(func() {
		end()
		lock.Unlock(ctx)
		endLoan()
	})
	return ctx, p.o.DAG, ipfs.Yield(ctx, lock), release
}
