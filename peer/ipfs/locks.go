package ipfs

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/boxo/blockstore"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// YieldAfter is how long a collection waits for an upload or a fetch. A waiting collection blocks
// everything that needs the pin lock.
const YieldAfter = 2 * time.Second

// generationLocks records the generation in which each upload and pin took the pin lock. Space can
// then be freed while they run, because blocks used since that generation are kept.
type generationLocks struct {
	blockstore.GCBlockstore
	store *blocks.Store

	mu       sync.Mutex
	held     map[uint32]int           // number of holders, by the generation in which they locked
	yielding map[*generationLock]bool // the locks that a waiting collection may pause
}

func replaceLocks(base blockstore.GCBlockstore, own nodeRepo) blockstore.GCBlockstore {
	if own.blocks == nil {
		return base
	}
	return &generationLocks{GCBlockstore: base, store: own.blocks, held: make(map[uint32]int),
		yielding: make(map[*generationLock]bool)}
}

// PinLock implements blockstore.GCLocker.
func (l *generationLocks) PinLock(ctx context.Context) blockstore.Unlocker {
	lock := l.GCBlockstore.PinLock(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	began := l.store.Generation()
	l.held[began]++
	return &generationLock{of: l, began: began, shared: lock}
}

// GCLock implements blockstore.GCLocker. It pauses the locks that yield, after YieldAfter.
func (l *generationLocks) GCLock(ctx context.Context) blockstore.Unlocker {
	waiting, locked := context.WithCancel(context.WithoutCancel(ctx))
	var pausing sync.WaitGroup
	defer pausing.Wait()
	defer locked()
	pausing.Go(func() {
		for syncs.Sleep(waiting, YieldAfter) {
			l.pauseYielding(waiting)
		}
	})
	return l.GCBlockstore.GCLock(ctx)
}

func (l *generationLocks) pauseYielding(ctx context.Context) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for lock := range l.yielding {
		lock.pauseLocked(ctx)
	}
}

// next begins a generation. Blocks that were last needed before the returned one are not in use by
// any holder.
func (l *generationLocks) next() (uint32, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next, err := l.store.NextGeneration()
	if err != nil {
		return 0, err
	}
	if oldest, held := l.oldestLocked(); held {
		next = oldest
	}
	return next, nil
}

// oldest returns the generation in which the oldest current holder took the lock, if there is one.
func (l *generationLocks) oldest() (began uint32, held bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.oldestLocked()
}

func (l *generationLocks) oldestLocked() (began uint32, held bool) {
	if len(l.held) == 0 {
		return 0, false
	}
	return slices.Min(slices.Collect(maps.Keys(l.held))), true
}

// generationLock is a pin lock. Its holder calls one method at a time.
type generationLock struct {
	of    *generationLocks
	began uint32

	// of.mu guards these.
	shared blockstore.Unlocker // excludes collections; nil during a pause
	ended  bool
}

// Pause releases the lock until resume is called. Collections keep the blocks used since the holder
// took it. The holder may store and read blocks meanwhile, but must not pin them.
func (l *generationLock) Pause(ctx context.Context) (resume func()) {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	l.pauseLocked(ctx)
	return func() { l.resume(ctx) }
}

// Yield is Pause, but releases the lock only when a collection has waited for it too long. Until
// then the collection can still remove recent garbage.
func (l *generationLock) Yield(ctx context.Context) (resume func()) {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	if !l.ended {
		l.of.yielding[l] = true
	}
	return func() { l.resume(ctx) }
}

func (l *generationLock) pauseLocked(ctx context.Context) {
	if l.shared != nil {
		l.shared.Unlock(ctx)
		l.shared = nil
	}
}

// resume waits for a running collection, and excludes further ones. After Unlock it does nothing.
func (l *generationLock) resume(ctx context.Context) {
	l.of.mu.Lock()
	delete(l.of.yielding, l)
	paused := l.shared == nil && !l.ended
	l.of.mu.Unlock()
	if !paused {
		return
	}
	shared := l.of.GCBlockstore.PinLock(ctx)
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	l.shared = shared
}

// Unlock implements blockstore.Unlocker. A paused lock first waits for a running collection, which
// may have missed whatever protects the holder's blocks from now on.
func (l *generationLock) Unlock(ctx context.Context) {
	l.resume(ctx)
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	l.of.held[l.began]--
	if l.of.held[l.began] == 0 {
		delete(l.of.held, l.began)
	}
	l.pauseLocked(ctx)
	l.ended = true
}

// Yield lets collections pass a pin lock until resume is called, and makes them keep the blocks
// used under it. Slow uploads and fetches need it. The holder calls resume before it pins. The lock
// of a node with another store does not yield.
func Yield(ctx context.Context, pinLock blockstore.Unlocker) (resume func()) {
	if own, ok := pinLock.(*generationLock); ok {
		return own.Yield(ctx)
	}
	return func() {}
}

// CollectionWaits reports whether a collection waits for the pin lock.
func (p *LocalPins) CollectionWaits(ctx context.Context) bool {
	return p.node.Blockstore.GCRequested(ctx)
}
