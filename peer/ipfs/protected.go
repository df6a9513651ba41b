package ipfs

import (
	"context"
	"fmt"

	"github.com/ipfs/boxo/blockstore"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// ProtectAlso protects additional blocks from garbage collection.
func (p *LocalPins) ProtectAlso(more Keys) { p.protected = more }

// ProtectNew protects the blocks that are stored or used from now on, until release is called.
// Unlike the pin lock, it lets collections run.
func (p *LocalPins) ProtectNew(ctx context.Context) (release func()) {
	if locks, ok := p.node.Blockstore.(*generationLocks); ok {
		_, _ = locks.next() // without a new generation, recent garbage is protected too
	}
	lock := p.node.Blockstore.PinLock(ctx)
	if own, ok := lock.(*generationLock); ok {
		own.Pause(ctx)
	}
	return func() { lock.Unlock(ctx) }
}

// Adopted returns the node's adopted repositories, or nil if it uses another store.
func (p *LocalPins) Adopted() *blocks.Adopted {
	if p.store == nil {
		return nil
	}
	return p.store.Adopted
}

// SyncBlocks syncs all stored blocks to the disk.
func (p *LocalPins) SyncBlocks(ctx context.Context) error { return p.pinner.syncBlocks(ctx) }

// collectionPinner returns the node's pinner for a collection. Additional protected blocks appear
// in it as direct pins.
func (p *LocalPins) collectionPinner() pin.Pinner {
	return collectingPinner{p.pinner, p.eachProtected}
}

// eachProtected calls f for each block that is protected from collection without a pin of its own.
func (p *LocalPins) eachProtected(ctx context.Context, f func(cid.Cid) error) error {
	err := EachStored(ctx, p.local, p.pinner.holds.parts(), OnlyStored(ctx, p.node.Blockstore, f))
	if err != nil || p.protected == nil {
		return err
	}
	return p.protected(ctx, f)
}

// OnlyStored makes f skip missing blocks. The keeper would report them as damaged, although they
// have yet to be fetched.
func OnlyStored(ctx context.Context, store blockstore.Blockstore,
	f func(cid.Cid) error) func(cid.Cid) error {
	return func(c cid.Cid) error {
		if here, err := store.Has(blocks.ForVisitor(ctx), c); err == nil && !here {
			return nil
		}
		return f(c)
	}
}

// markingKey marks the context in which the keeper reports absent blocks as damaged.
type markingKey struct{}

// Expected wraps f for blocks that may not have arrived yet. For the keeper it skips absent ones,
// since the keeper retains new blocks anyway. A collection gets all, as they may arrive meanwhile.
func Expected(ctx context.Context, store blockstore.Blockstore,
	f func(cid.Cid) error) func(cid.Cid) error {
	if ctx.Value(markingKey{}) == nil {
		return f
	}
	return OnlyStored(ctx, store, f)
}

// EachStored calls visit for every block in local at or below the roots, and for the missing blocks
// that those link to.
func EachStored(ctx context.Context, local ipld.NodeGetter, roots []cid.Cid,
	visit func(cid.Cid) error) error {
	ctx = blocks.ForReader(ctx) // a full store cannot keep a cached block
	var seen visits
	visitStored := func(c cid.Cid) ([]cid.Cid, error) {
		if err := visit(c); err != nil || c.Type() == cid.Raw {
			return nil, err
		}
		node, err := local.Get(ctx, c)
		if ipld.IsNotFound(err) {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("find the local blocks below %s: %w", c, err)
		}
		return dags.Links(node), nil
	}
	for _, root := range roots {
		if err := dags.Walk(ctx, root, seen.visit, visitStored); err != nil {
			return err
		}
	}
	return nil
}

// Sparing returns the store for a collection. It neither lists nor deletes the blocks used under a
// paused pin lock. The collection holds its own lock, so no pin lock begins or ends meanwhile.
func (p *LocalPins) Sparing(store blockstore.GCBlockstore) blockstore.GCBlockstore {
	locks, ok := p.node.Blockstore.(*generationLocks)
	if !ok {
		return store
	}
	return sparingStore{store, locks}
}

type sparingStore struct {
	blockstore.GCBlockstore
	locks *generationLocks
}

// AllKeysChan implements blockstore.Blockstore.
func (s sparingStore) AllKeysChan(ctx context.Context) (<-chan cid.Cid, error) {
	all, err := s.GCBlockstore.AllKeysChan(ctx)
	oldest, paused := s.locks.oldest()
	if err != nil || !paused {
		return all, err
	}
	return filter(ctx, all, func(c cid.Cid) bool {
		// A block stays if its last use is unknown, as in the store of release 0.1.
		unused, err := s.locks.store.UnusedSince(c.Hash(), oldest)
		return unused && err == nil
	}), nil
}

// DeleteBlock implements blockstore.Blockstore. An upload may have used the block since it was
// listed.
func (s sparingStore) DeleteBlock(ctx context.Context, c cid.Cid) error {
	if oldest, paused := s.locks.oldest(); paused {
		ctx = blocks.IfUnusedSince(ctx, oldest)
	}
	return s.GCBlockstore.DeleteBlock(ctx, c)
}

// filter passes on the values for which keep returns true, until ctx ends.
func filter[T any](ctx context.Context, all <-chan T, keep func(T) bool) <-chan T {
	out := make(chan T)
	go func() {
		defer close(out)
		for v := range all {
			if keep(v) && syncs.Send(ctx, out, v) != nil {
				return
			}
		}
	}()
	return out
}

type collectingPinner struct {
	*localPinner
	protected Keys
}

// DirectKeys implements pin.Pinner.
func (p collectingPinner) DirectKeys(ctx context.Context, detailed bool) <-chan pin.StreamedPin {
	out := make(chan pin.StreamedPin)
	send := func(s pin.StreamedPin) error { return syncs.Send(ctx, out, s) }
	go func() {
		defer close(out)
		for s := range p.localPinner.DirectKeys(ctx, detailed) {
			if send(s) != nil {
				return
			}
		}
		err := p.protected(ctx, func(c cid.Cid) error {
			return send(pin.StreamedPin{Pin: pin.Pinned{Key: c, Mode: pin.Direct}})
		})
		if err != nil {
			_ = send(pin.StreamedPin{Err: err}) // fails only without a reader
		}
	}()
	return out
}
