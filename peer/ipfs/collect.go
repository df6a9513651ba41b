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

// inTurn runs one walk at a time.
func (k *Keeper) inTurn(ctx context.Context, walk func() error) error {
	select {
	case k.walking <- struct{}{}:
		defer func() { <-k.walking }()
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
	unpacked := k.store == nil || k.store.Migrating() || k.node.Filestore != nil
	return k.withMarks(ctx, r, func(w *walk, g packs.Garbage, _ []cid.Cid) error {
		if k.store != nil {
			err := k.store.Sweep(ctx, g, func(s packs.Swept) error {
				return removed(cid.NewCidV1(cid.Raw, s.Hash), s.Size)
			})
			if err != nil {
				return fmt.Errorf("remove the unneeded blocks: %w", err)
			}
		}
		if unpacked && r.settled() {
			if err := k.sweepListed(ctx, w.marked, removed); err != nil {
				return err
			}
		}
		if all, ok := k.node.Repo.Datastore().(datastore.GCDatastore); ok {
			return all.CollectGarbage(ctx)
		}
		return nil
	})
}

// sweepListed removes the unmarked blocks that the node lists, during a removal.
func (k *Keeper) sweepListed(ctx context.Context, needed *marks, removed Removed) error {
	ctx, cancel := context.WithCancel(blocks.ForVisitor(ctx)) // ends the list
	defer cancel()
	all, err := k.node.Blockstore.AllKeysChan(ctx)
	if err != nil {
		return fmt.Errorf("list the blocks: %w", err)
	}
	for c := range all {
		if needed.has(c.Hash()) {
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

// withMarks marks the needed blocks, and calls sweep with the others. That must at least remove the
// released copies. withMarks then measures the remaining garbage.
func (k *Keeper) withMarks(ctx context.Context, r round,
	sweep func(w *walk, g packs.Garbage, released []cid.Cid) error) error {
	released := k.garbage.releasedBefore(r.before)
	w := k.pins.newWalk()
	defer w.close()
	if err := k.markNeeded(ctx, w); err != nil {
		return err
	}
	g := packs.Garbage{Before: r.before, Spared: w.marked.has}
	if err := sweep(w, g, released); err != nil || k.store == nil {
		return err
	}
	found := newMarks()
	left, err := k.store.Measure(ctx, g, found.add)
	if err != nil {
		return fmt.Errorf("measure the unreferenced blocks: %w", err)
	}
	k.garbage.walked(foundGarbage{left.Garbage, found, r.before})
	k.garbage.kept.Store(k.store.Stats().Kept - left.Recent)
	return nil
}

// tidyAnd removes the released copies, and then calls sweep with the other garbage. It waits for no
// request, because one may be waiting for room.
func (k *Keeper) tidyAnd(ctx context.Context, sweep func(packs.Garbage) error) error {
	return k.inTurn(ctx, func() error {
		r, err := k.pins.guard.begin(ctx, 0)
		if err != nil {
			return err
		}
		return k.withMarks(ctx, r, func(w *walk, g packs.Garbage, released []cid.Cid) error {
			if err := k.removeReleased(ctx, w, released, g); err != nil {
				return fmt.Errorf("remove the copies that other members have taken over: %w", err)
			}
			return sweep(g)
		})
	})
}

// removeReleased removes the garbage below some roots. It continues the walk that has marked the
// needed blocks, so that it skips the folders that they share.
func (k *Keeper) removeReleased(ctx context.Context, w *walk, roots []cid.Cid,
	g packs.Garbage) error {
	if len(roots) == 0 {
		return nil
	}
	w.marked = newMarks()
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
