package ipfs

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/ipfs/boxo/blockstore"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// generationLocks records the generation in which each upload and pin took the pin lock. Space can
// then be freed while they run, because blocks used since that generation are kept.
type generationLocks struct {
	blockstore.GCBlockstore
	store *blocks.Store

	mu   sync.Mutex
	held map[uint32]int // number of holders, by the generation in which they locked
}

func replaceLocks(base blockstore.GCBlockstore, own nodeRepo) blockstore.GCBlockstore {
	if own.blocks == nil {
		return base
	}
	return &generationLocks{GCBlockstore: base, store: own.blocks, held: make(map[uint32]int)}
}

// PinLock implements blockstore.GCLocker.
func (l *generationLocks) PinLock(ctx context.Context) blockstore.Unlocker {
	lock := l.GCBlockstore.PinLock(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	began := l.store.Generation()
	l.held[began]++
	return &generationLock{lock, l, began}
}

// next begins a generation. Blocks that were last needed before the returned one are not in use by
// any holder.
func (l *generationLocks) next() (uint32, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next, err := l.store.NextGeneration()
	if oldest, held := l.oldestLocked(); held {
		next = oldest
	}
	return next, err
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

type generationLock struct {
	blockstore.Unlocker
	of    *generationLocks
	began uint32
}

// Pause releases the lock until resume is called. Collections keep the blocks used since the holder
// took it.
func (l *generationLock) Pause(ctx context.Context) (resume func()) {
	l.Unlocker.Unlock(ctx)
	return func() { l.Unlocker = l.of.GCBlockstore.PinLock(ctx) }
}

// Unlock implements blockstore.Unlocker.
func (l *generationLock) Unlock(ctx context.Context) {
	l.of.mu.Lock()
	if l.of.held[l.began]--; l.of.held[l.began] == 0 {
		delete(l.of.held, l.began)
	}
	l.of.mu.Unlock()
	l.Unlocker.Unlock(ctx)
}
