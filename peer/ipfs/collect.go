package ipfs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"runtime"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/gc"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// collector is the part of garbage collection that all stores share. It marks the needed blocks in
// memory, and the Maintainer then sweeps its store. Requests go on meanwhile, see protectedStore.
type collector struct {
	node      *core.IpfsNode
	pins      *LocalPins
	walkToken chan struct{} // has a token during a walk that removes blocks
}

// RemovedFunc is called for each block that a collection removes, with a CID of the codec raw.
type RemovedFunc func(c cid.Cid, bytes int) error

// errBusy refuses the collection of a store that does not know the blocks of a request.
var errBusy = httperr.With(http.StatusServiceUnavailable,
	errors.New("an upload or a pin is running; try again when it is done"))

// collect calls markAndSweep during a removal, which first waits for earlier requests.
func (cl *collector) collect(ctx context.Context, wait time.Duration,
	markAndSweep func(gcRound) error) error {
	err := cl.runExclusive(ctx, func() error {
		r, end, err := cl.pins.guard.beginRemoval(ctx, wait)
		defer end()
		if err != nil {
			return err
		}
		if !cl.pins.store.allowsRemoval(r) {
			return errBusy
		}
		return markAndSweep(r)
	})
	if _, unreadable := errors.AsType[*unreadableError](err); unreadable {
		return fmt.Errorf("%w; %w", err, gc.ErrCannotFetchAllLinks)
	}
	return err
}

// runExclusive runs one walk at a time, and adds processors for it.
func (cl *collector) runExclusive(ctx context.Context, walk func() error) error {
	loop := loops.Of(ctx)
	loop.Suspend() // the running walk may take hours
	err := syncs.Send(ctx, cl.walkToken, struct{}{})
	loop.Resume()
	if err != nil {
		return err
	}
	defer func() { <-cl.walkToken }()
	defer addProcessors()()
	return walk()
}

// Collect removes all blocks that no pin, file or running request needs, and frees their space.
func (m *packMaintainer) Collect(ctx context.Context, removed RemovedFunc) error {
	_, err := m.collectAll(ctx, removed)
	return err
}

// Erase is Collect, and then rewrites the local packs that have removed blocks. It fails if
// unreferenced blocks may be left outside the cold place.
func (m *packMaintainer) Erase(ctx context.Context, removed RemovedFunc) (packs.Erasure, error) {
	settled, err := m.collectAll(ctx, removed)
	if err != nil {
		return packs.Erasure{}, err
	}
	done, err := m.store.Erase(ctx)
	switch adopted := m.store.Adopted.Dirs(); {
	case err != nil:
	case !settled:
		err = errors.New("a running upload has kept recently used blocks; try again when it is done")
	case m.store.Migrating():
		err = errors.New("blocks of an earlier format are still moving into packs; try again later")
	case len(adopted) > 0:
		err = fmt.Errorf("the adopted repository %s keeps its blocks; run \"underlay adopt "+
			"--release\" for it, and delete it", adopted[0])
	}
	return done, err
}

// collectAll implements Collect. settled reports that no running request has kept any garbage.
func (m *packMaintainer) collectAll(ctx context.Context,
	removed RemovedFunc) (settled bool, err error) {
	err = m.collect(ctx, m.pins.guard.requestWait, func(r gcRound) error {
		settled = r.settled()
		m.pins.weighRemovals(ctx)
		m.garbage.beginWalk(r.before) // the sweep includes the released copies
		w, g, err := m.mark(ctx, r)
		if err != nil {
			return err
		}
		w.close()
		if err := m.sweepAll(ctx, r, g, removed); err != nil {
			return err
		}
		if settled { // no garbage is left
			m.recordWalk(foundGarbage{generation: r.before}, 0)
			return nil
		}
		return m.measure(ctx, g)
	})
	return settled, err
}

// sweepAll removes all garbage and frees its space, during a removal.
func (m *packMaintainer) sweepAll(ctx context.Context, r gcRound, g packs.Garbage,
	removed RemovedFunc) error {
	err := m.store.Sweep(ctx, g, func(s packs.SweptBlock) error {
		return removed(cid.NewCidV1(cid.Raw, s.Hash), s.Size)
	})
	if err != nil {
		return fmt.Errorf("remove the unneeded blocks: %w", err)
	}
	unpacked := m.store.Migrating() || m.node.Filestore != nil
	if unpacked && r.settled() {
		if err := m.sweepListed(ctx, g, removed); err != nil {
			return err
		}
	}
	return m.reclaim(ctx)
}

// reclaim frees the space of removed blocks.
func (cl *collector) reclaim(ctx context.Context) error {
	return DatastoreWrapper{cl.node.Repo.Datastore()}.CollectGarbage(ctx)
}

// sweepListed removes the garbage among the blocks that the node lists.
func (cl *collector) sweepListed(ctx context.Context, g packs.Garbage, removed RemovedFunc) error {
	ctx, cancel := context.WithCancel(blocks.CacheOnly(ctx)) // ends the list
	defer cancel()
	all, err := cl.node.Blockstore.AllKeysChan(ctx)
	if err != nil {
		return fmt.Errorf("list the blocks: %w", err)
	}
	for c := range all {
		if g.Spared(c.Hash()) {
			continue
		}
		size, _ := cl.node.Blockstore.GetSize(ctx, c) // the file of a reference may be gone
		if err := cl.node.Blockstore.DeleteBlock(ctx, c); errors.Is(err, packs.ErrInUse) {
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

// mark marks the needed blocks, and returns the others as garbage. The caller closes the walk.
func (cl *collector) mark(ctx context.Context, r gcRound) (w *walk, g packs.Garbage, err error) {
	if w, err = cl.pins.newWalk(ctx); err != nil {
		return nil, g, err
	}
	if err := cl.walkNeeded(ctx, w, cl.fetchBlock, nil); err != nil {
		w.close()
		return nil, g, err
	}
	return w, packs.Garbage{Before: r.before, Spared: w.marked.has}, nil
}

// measure measures the garbage that a sweep has left.
func (m *packMaintainer) measure(ctx context.Context, g packs.Garbage) error {
	found, count := newBlockSet(), 0
	left, err := m.store.Measure(ctx, g, func(hash multihash.Multihash) {
		if count++; count <= maxFoundBlocks {
			found.add(hash)
		}
	})
	if err != nil {
		return fmt.Errorf("measure the unreferenced blocks: %w", err)
	}
	m.recordWalk(foundGarbage{left.Garbage, found, g.Before}, left.Recent)
	return nil
}

// recordWalk stores the result of a walk. recent is the bytes that only running requests protect.
func (m *packMaintainer) recordWalk(found foundGarbage, recent int64) {
	m.garbage.endWalk(found)
	m.garbage.kept.Store(m.store.Stats().Held() - recent)
}

// removeReleasedAndSweep removes the released copies, and then calls sweep with the other garbage.
// It waits for no request, because one may be waiting for space.
func (m *packMaintainer) removeReleasedAndSweep(ctx context.Context,
	sweep func(packs.Garbage) error) error {
	return m.runExclusive(ctx, func() error {
		r, err := m.pins.guard.begin(ctx, 0)
		if err != nil {
			return err
		}
		m.pins.weighRemovals(ctx)
		released := m.garbage.beginWalk(r.before)
		w, g, err := m.mark(ctx, r)
		if err != nil {
			return fmt.Errorf("find out which blocks are needed: %w", err)
		}
		defer w.close()
		if err := m.removeReleased(ctx, w, released, g); err != nil {
			return fmt.Errorf("remove the copies that other members have taken over: %w", err)
		}
		if err := sweep(g); err != nil {
			return err
		}
		return m.measure(ctx, g)
	})
}

// removeReleased removes the garbage below some roots. It continues the walk that has marked the
// needed blocks, so that it skips the folders that they share.
func (m *packMaintainer) removeReleased(ctx context.Context, w *walk, roots []cid.Cid,
	g packs.Garbage) error {
	if len(roots) == 0 {
		return nil
	}
	w.marked = newMarkedBlocks(w.marked.snapshot)
	if err := w.markAll(ctx, roots); err != nil {
		return err
	}
	needed := g.Spared
	g.Spared = func(hash multihash.Multihash) bool { return !w.marked.has(hash) || needed(hash) }
	if err := m.store.Sweep(ctx, g, nil); err != nil {
		return err
	}
	return m.store.CollectGarbage(ctx)
}

// walkProcessors is one each for a walk and for the compaction of the index, and two for requests.
const walkProcessors = 4

// addProcessors lets Go run more threads than a small machine has cores, until restore is called.
// While all of Go's processors are busy, it looks for network events only every 10 ms, and one
// write needs several events. The kernel, however, runs a waking thread at once. On two
// cores, the p99 of small adds during a collection is 24 ms instead of 49.
//
// It respects a user's GOMAXPROCS, and a container's quota, which more threads would use up.
func addProcessors() (restore func()) {
	n := runtime.GOMAXPROCS(0)
	if os.Getenv("GOMAXPROCS") != "" || n < runtime.NumCPU() || n >= walkProcessors {
		return func() {}
	}
	runtime.GOMAXPROCS(walkProcessors)
	return runtime.SetDefaultGOMAXPROCS
}
