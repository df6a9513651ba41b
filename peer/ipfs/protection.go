package ipfs

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

// The store records the generation in which each block was last stored or used. A request holds the
// generation in which it began, and a collection removes only blocks that were last used before all
// held generations. Only block rm waits for a collection, and a request that links to garbage (see
// HoldAll).
//
// So a request must store or use each block that it is going to need, and look for it with a
// context that is not CacheOnly. It may skip the blocks below a root that is pinned or held: a
// collection reads the pins and the holds at one instant, after it has begun its generation.

// protectedStore is the node's blockstore. Its pin lock holds a generation.
type protectedStore struct {
	blockstore.GCBlockstore
	store    blockStore
	holds    holds
	removals *removalSlot
	// syncPins syncs the local pins to the disk. NewLocalPins sets it.
	syncPins func(context.Context) error
	// requestWait is how long a command that removes blocks waits for earlier requests. Later ones do
	// not wait for it.
	requestWait time.Duration

	mu    sync.Mutex
	held  map[uint32]int // the number of requests, by the generation in which they began
	ended syncs.Broadcast
	// timedOutGeneration is the generation of the last round whose wait timed out.
	timedOutGeneration atomic.Uint32
}

func replaceLocks(base blockstore.GCBlockstore, own nodeRepo) blockstore.GCBlockstore {
	return &protectedStore{GCBlockstore: base, store: own.blocks, removals: own.removals,
		syncPins:    func(context.Context) error { return nil },
		requestWait: 2 * time.Second,
		held:        make(map[uint32]int)}
}

// Protect keeps the blocks that are stored or used from now on, until release is called. It keeps
// the others of their generation too. It never waits, and release may be called twice.
func (p *LocalPins) Protect() (release func()) { return p.guard.protect() }

// ProtectNew is Protect for a long request. It first begins a generation, so that it keeps no
// earlier garbage.
func (p *LocalPins) ProtectNew() (release func()) {
	_, _ = p.store.NextGeneration() // after a failure, recent garbage is protected too
	return p.guard.protect()
}

// Hold keeps whichever blocks at and below c are stored, until release is called. It does not
// survive a restart. It is for a fetch, which stores a block before those below it, and for content
// that outlives its request without a pin. release may be called twice.
func (p *LocalPins) Hold(c cid.Cid) (release func()) { return p.guard.holds.add(c) }

func (p *protectedStore) protect() (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	began := p.store.Generation()
	p.held[began]++
	return sync.OnceFunc(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.held[began]--; p.held[began] == 0 {
			delete(p.held, began)
			p.ended.Wake()
		}
	})
}

// PinLock implements blockstore.GCLocker, as Protect.
func (p *protectedStore) PinLock(context.Context) blockstore.Unlocker {
	return unlocker(p.protect())
}

// GCRequested implements blockstore.GCLocker. No collection needs an add to pause.
func (*protectedStore) GCRequested(context.Context) bool { return false }

type unlocker func()

// Unlock implements blockstore.Unlocker.
func (u unlocker) Unlock(context.Context) { u() }

// gcRound has the generations that decide which blocks one collection may remove.
type gcRound struct {
	generation uint32 // began with the round
	// before is the generation of the oldest request that still runs, and generation at most. Earlier
	// uses of a block protect nothing.
	before uint32
}

// settled reports whether all earlier requests have ended.
func (r gcRound) settled() bool { return r.before == r.generation }

// begin begins a generation, and waits for some time until the earlier requests have ended. It does
// not wait for the same request twice.
func (p *protectedStore) begin(ctx context.Context, wait time.Duration) (r gcRound, err error) {
	r.generation, err = p.store.NextGeneration()
	if err != nil {
		return gcRound{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for {
		ended := p.ended.Next()
		if r.before = p.oldest(r.generation); r.settled() || r.before < p.timedOutGeneration.Load() {
			return r, nil
		}
		select {
		case <-ended:
		case <-ctx.Done():
			if wait > 0 && p.store.allowsRemoval(r) { // otherwise the next round must wait again
				p.timedOutGeneration.Store(r.generation)
			}
			return r, nil
		}
	}
}

// oldest returns the oldest generation that a request holds, and latest at most.
func (p *protectedStore) oldest(latest uint32) uint32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Min(slices.AppendSeq([]uint32{latest}, maps.Keys(p.held)))
}

// holds are the roots of LocalPins.Hold. The zero value has none.
type holds struct {
	mu    sync.Mutex
	roots map[cid.Cid]int // the number of holders of each
}

func (h *holds) add(root cid.Cid) (release func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.roots == nil {
		h.roots = make(map[cid.Cid]int)
	}
	h.roots[root]++
	return sync.OnceFunc(func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.roots[root]--
		if h.roots[root] == 0 {
			delete(h.roots, root)
		}
	})
}

// listDuring lists the roots. They do not change while f runs.
func (h *holds) listDuring(f func()) []cid.Cid {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
	return slices.Collect(maps.Keys(h.roots))
}
