package ipfs

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/kubo/gc"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// This file is the node's one collector. It marks the needed blocks in memory, and then sweeps the
// index. Requests go on meanwhile, see protection.

// Removed is called for each block that a collection removes, with a CID of the codec raw.
type Removed func(c cid.Cid, bytes int) error

// errBusy refuses the collection of another store, which does not know the blocks of a request.
var errBusy = httperr.With(http.StatusServiceUnavailable,
	errors.New("an upload or a pin is running; try again when it is done"))

// Collect removes all blocks that no pin, file or running request needs, and frees their space.
func (k *Keeper) Collect(ctx context.Context, removed Removed) error {
	err := k.inTurn(ctx, func() error { return k.collect(ctx, removed) })
	if _, unreadable := errors.AsType[*unreadableError](err); unreadable {
		return fmt.Errorf("%w; %w", err, gc.ErrCannotFetchAllLinks)
	}
	return err
}

// inTurn runs one walk at a time, and adds processors for it.
func (k *Keeper) inTurn(ctx context.Context, walk func() error) error {
	select {
	case k.walking <- struct{}{}:
		defer func() { <-k.walking }()
		defer addProcessors()()
		return walk()
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (k *Keeper) collect(ctx context.Context, removed Removed) error {
	wait := k.pins.guard.patience
	if k.store == nil {
		wait *= 30 // it cannot go ahead without them
	}
	r, end, err := k.pins.guard.beginRemoval(ctx, wait)
	defer end()
	if err != nil {
		return err
	}
	if k.store == nil && !r.settled() {
		return errBusy
	}
	w, g, _, err := k.mark(ctx, r)
	if err != nil {
		return err
	}
	w.close()
	switch err := k.sweepAll(ctx, r, g, removed); {
	case err != nil || k.store == nil:
		return err
	case r.settled(): // no garbage is left
		k.measured(foundGarbage{generation: r.before}, 0)
		return nil
	}
	return k.measure(ctx, g)
}

// sweepAll removes all garbage and frees its space, during a removal.
func (k *Keeper) sweepAll(ctx context.Context, r round, g packs.Garbage, removed Removed) error {
	if k.store != nil {
		err := k.store.Sweep(ctx, g, func(s packs.Swept) error {
			return removed(cid.NewCidV1(cid.Raw, s.Hash), s.Size)
		})
		if err != nil {
			return fmt.Errorf("remove the unneeded blocks: %w", err)
		}
	}
	unpacked := k.store == nil || k.store.Migrating() || k.node.Filestore != nil
	if unpacked && r.settled() {
		if err := k.sweepListed(ctx, g, removed); err != nil {
			return err
		}
	}
	if all, ok := k.node.Repo.Datastore().(datastore.GCDatastore); ok {
		return all.CollectGarbage(ctx)
	}
	return nil
}

// sweepListed removes the garbage among the blocks that the node lists.
func (k *Keeper) sweepListed(ctx context.Context, g packs.Garbage, removed Removed) error {
	ctx, cancel := context.WithCancel(blocks.ForVisitor(ctx)) // ends the list
	defer cancel()
	all, err := k.node.Blockstore.AllKeysChan(ctx)
	if err != nil {
		return fmt.Errorf("list the blocks: %w", err)
	}
	for c := range all {
		if g.Spared(c.Hash()) {
			continue
		}
		size, _ := k.node.Blockstore.GetSize(ctx, c) // the file of a reference may be gone
		if err := k.node.Blockstore.DeleteBlock(ctx, c); errors.Is(err, packs.ErrInUse) {
			continue
		} else if err != nil {
			return &gc.CannotDeleteBlockError{Key: c, Err: err}
		}
		if err := removed(c, max(0, size)); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// mark marks the needed blocks, and returns the others as garbage. The caller closes the walk,
// removes at least the released copies, and then measures.
func (k *Keeper) mark(ctx context.Context,
	r round) (w *walk, g packs.Garbage, released []cid.Cid, err error) {
	released = k.garbage.releasedBefore(r.before)
	if w, err = k.pins.newWalk(ctx); err != nil {
		return nil, g, nil, err
	}
	if err := k.walkNeeded(ctx, w, k.fetchBlock, nil); err != nil {
		w.close()
		return nil, g, nil, err
	}
	return w, packs.Garbage{Before: r.before, Spared: w.marked.has}, released, nil
}

// measure measures the garbage that a sweep has left.
func (k *Keeper) measure(ctx context.Context, g packs.Garbage) error {
	found := newMarks()
	left, err := k.store.Measure(ctx, g, found.add)
	if err != nil {
		return fmt.Errorf("measure the unreferenced blocks: %w", err)
	}
	k.measured(foundGarbage{left.Garbage, found, g.Before}, left.Recent)
	return nil
}

// measured stores the result of a walk. recent is the bytes that only running requests protect.
func (k *Keeper) measured(found foundGarbage, recent int64) {
	k.garbage.walked(found)
	k.garbage.kept.Store(k.store.Stats().Kept - recent)
}

// tidyAnd removes the released copies, and then calls sweep with the other garbage. It waits for no
// request, because one may be waiting for room.
func (k *Keeper) tidyAnd(ctx context.Context, sweep func(packs.Garbage) error) error {
	return k.inTurn(ctx, func() error {
		r, err := k.pins.guard.begin(ctx, 0)
		if err != nil {
			return err
		}
		w, g, released, err := k.mark(ctx, r)
		if err != nil {
			return fmt.Errorf("find out which blocks are needed: %w", err)
		}
		defer w.close()
		if err := k.removeReleased(ctx, w, released, g); err != nil {
			return fmt.Errorf("remove the copies that other members have taken over: %w", err)
		}
		if err := sweep(g); err != nil {
			return err
		}
		return k.measure(ctx, g)
	})
}

// removeReleased removes the garbage below some roots. It continues the walk that has marked the
// needed blocks, so that it skips the folders that they share.
func (k *Keeper) removeReleased(ctx context.Context, w *walk, roots []cid.Cid,
	g packs.Garbage) error {
	if len(roots) == 0 {
		return nil
	}
	w.marked = newReached(w.marked.census)
	if err := w.markAll(ctx, roots); err != nil {
		return err
	}
	needed := g.Spared
	g.Spared = func(hash multihash.Multihash) bool { return !w.marked.has(hash) || needed(hash) }
	if err := k.store.Sweep(ctx, g, nil); err != nil {
		return err
	}
	return k.store.CollectGarbage(ctx)
}
