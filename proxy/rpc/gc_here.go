package rpc

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/blockstore"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/upload"
)

// Collector prepares the peer for a garbage collection.
type Collector interface {
	// DropUnwanted removes the local pins that the current pinset does not assign to this peer.
	DropUnwanted(ctx context.Context) error
	// Collection marks a collection as running until end is called. The returned store counts the
	// blocks that it removes.
	Collection(store blockstore.GCBlockstore) (counted blockstore.GCBlockstore, end func())
	// NoteRemoval is called after a command has removed a block outside of a collection.
	NoteRemoval()
	// Marking returns the store and the pinner for the collection. They keep the files too.
	Marking(store blockstore.GCBlockstore) (blockstore.GCBlockstore, pin.Pinner)
}

// uploadTimeout is how long a collection waits for a pin lock that does not yield. It exceeds the
// time after which a stalled upload fails.
const uploadTimeout = upload.Stall + 10*time.Second

// collectHere serves repo/gc for this peer's node.
func collectHere(k kubo, o Options, timeout time.Duration) http.Handler {
	return withAcks(k.onNodeOf(func(r *http.Request) (*core.IpfsNode, error) {
		if err := o.Collect.DropUnwanted(r.Context()); err != nil {
			return nil, NoteFailure(r.Context(), err)
		}
		lock, err := lockForGC(r.Context(), o.Node.Blockstore, timeout)
		if err != nil {
			return nil, NoteFailure(r.Context(), err)
		}
		store := &gcStore{GCBlockstore: o.Node.Blockstore, lock: lock}
		atEnd(r.Context(), func() { store.release(r.Context()) })
		counted, end := o.Collect.Collection(store)
		atEnd(r.Context(), end)
		node := ipfs.CopyNode(o.Node)
		node.Blockstore, node.Pinning = o.Collect.Marking(counted)
		return node, nil
	}))
}

// lockForGC takes the lock for a collection, which waits until uploads and pins release the pin
// lock. Kubo's own command would wait without a limit, and delay the collections of the other
// peers.
func lockForGC(ctx context.Context, locker blockstore.GCLocker,
	timeout time.Duration) (blockstore.Unlocker, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fault.With(http.StatusServiceUnavailable,
		fmt.Errorf("an upload or a pin has been running for %s; try again when it is done", timeout)))
	defer cancel()
	locks := make(chan blockstore.Unlocker)
	go func() { // GCLock cannot be cancelled, so a lock that comes too late is released
		lock := locker.GCLock(context.WithoutCancel(ctx))
		select {
		case locks <- lock:
		case <-ctx.Done():
			lock.Unlock(ctx)
		}
	}()
	select {
	case lock := <-locks:
		return lock, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// gcStore is a blockstore that hands an already acquired lock to the collection. If the lock were
// released in between, a paused upload could resume.
type gcStore struct {
	blockstore.GCBlockstore
	lock  blockstore.Unlocker
	taken atomic.Bool
}

// GCLock implements blockstore.GCLocker.
func (s *gcStore) GCLock(ctx context.Context) blockstore.Unlocker {
	if s.taken.Swap(true) {
		return s.GCBlockstore.GCLock(ctx)
	}
	return s.lock
}

// release releases the lock if no collection has taken it.
func (s *gcStore) release(ctx context.Context) {
	if !s.taken.Swap(true) {
		s.lock.Unlock(ctx)
	}
}
