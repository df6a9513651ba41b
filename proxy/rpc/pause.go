package rpc

import (
	"context"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"
)

// pausableStore is a blockstore that recognizes an add and its pauses for garbage collection. Only
// an add calls GCRequested, before each file. If a collection waits, the add pins its unfinished
// root, releases the pin lock and takes it again. That root must not get into the pinset, so the
// pinner only protects it from the collection.
//
// It also records the pin lock of each command, which the pinner releases while it waits for blocks
// from others.
type pausableStore struct {
	blockstore.GCBlockstore
	removed func() // called after the removal of a block
}

// DeleteBlock implements blockstore.Blockstore.
func (b pausableStore) DeleteBlock(ctx context.Context, c cid.Cid) error {
	defer b.removed()
	return b.GCBlockstore.DeleteBlock(ctx, c)
}

// PinLock implements blockstore.GCLocker.
func (b pausableStore) PinLock(ctx context.Context) blockstore.Unlocker {
	lock := &pinLock{of: b.GCBlockstore, held: b.GCBlockstore.PinLock(ctx)}
	if a, ok := acksOf(ctx); ok {
		a.mu.Lock()
		defer a.mu.Unlock()
		lock.stores = a.stores
		a.lock = lock
	}
	lock.yield(ctx)
	return lock
}

// pinLock is the pin lock of a command.
type pinLock struct {
	of     blockstore.GCLocker
	held   blockstore.Unlocker
	stores bool   // the command stores blocks under the lock
	resume func() // ends the yielding; nil if the lock does not yield
}

// yield lets collections pass the lock of an upload, whose client may take hours.
func (l *pinLock) yield(ctx context.Context) {
	if own, ok := l.held.(interface {
		Yield(ctx context.Context) (resume func())
	}); ok && l.stores {
		l.resume = own.Yield(ctx)
	}
}

// excludeCollections keeps collections from passing the lock, until end is called.
func (l *pinLock) excludeCollections(ctx context.Context) (end func()) {
	if l == nil || l.resume == nil {
		return func() {}
	}
	l.resume()
	return func() { l.yield(ctx) }
}

// lockOf returns the lock that the command of ctx has taken last.
func lockOf(ctx context.Context) *pinLock {
	if a, ok := acksOf(ctx); ok {
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.lock
	}
	return nil
}

// pause releases the lock until resume is called. Collections keep the blocks that the command has
// stored.
func (l *pinLock) pause(ctx context.Context) (resume func()) {
	if l == nil {
		return func() {}
	}
	if own, ok := l.held.(interface {
		Pause(ctx context.Context) (resume func())
	}); ok && l.stores {
		return own.Pause(ctx)
	}
	l.held.Unlock(ctx)
	return func() { l.held = l.of.PinLock(ctx) }
}

// Unlock implements blockstore.Unlocker.
func (l *pinLock) Unlock(ctx context.Context) { l.held.Unlock(ctx) }

// GCRequested implements blockstore.GCLocker.
func (b pausableStore) GCRequested(ctx context.Context) bool {
	requested := b.GCBlockstore.GCRequested(ctx)
	if a, ok := acksOf(ctx); ok {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.adds = true
		a.pauses = requested
	}
	return requested
}

// mayLackBlocks reports whether the command may pin a node without the blocks below it.
func mayLackBlocks(ctx context.Context) bool {
	a, ok := acksOf(ctx)
	if !ok {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.adds
}

// holdInPause handles the pin made by a paused add: it protects the DAG below c until the request
// ends, and returns true. For other pins it returns false.
func holdInPause(ctx context.Context, pinset Pinset, c cid.Cid) bool {
	a, ok := acksOf(ctx)
	if !ok {
		return false
	}
	a.mu.Lock()
	paused := a.pauses
	a.pauses = false // the pause is for one pin only
	a.mu.Unlock()
	if paused {
		atEnd(ctx, pinset.Hold(c))
	}
	return paused
}
