package rpc

import (
	"context"
	"net/http"
	"sync"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/kubo/core"
)

// join runs an add with the option to-files. Its changes to the files are committed before the
// response ends, even if the add fails halfway.
func (a *filesAPI) join(w http.ResponseWriter, r *http.Request) {
	a.kubo.onNodeOf(func(r *http.Request) (*core.IpfsNode, error) {
		root, commit, err := a.files.Join(r.Context())
		if err != nil {
			return nil, NoteFailure(r.Context(), err)
		}
		node := a.on(r, root)
		lock := &lockKeeper{GCBlockstore: node.Blockstore, kept: node.Blockstore.PinLock(r.Context())}
		node.Blockstore = lock
		committed := false
		once := func(ctx context.Context) error {
			lock.release(ctx)
			if committed {
				return nil
			}
			committed = true
			return commit(ctx)
		}
		awaitLater(r.Context(), once)
		// If the command failed, the client has its error already.
		atEnd(r.Context(), func() { _ = once(r.Context()) })
		return node, nil
	}).ServeHTTP(w, r)
}

// lockKeeper is a blockstore that keeps the pin lock between the command's own locks, until
// release. Nothing else protects an unpinned file from garbage collection before it is in a
// directory.
type lockKeeper struct {
	blockstore.GCBlockstore
	mu   sync.Mutex
	kept blockstore.Unlocker
}

// PinLock implements blockstore.GCLocker.
func (l *lockKeeper) PinLock(ctx context.Context) blockstore.Unlocker {
	l.release(ctx) // release first: a waiting garbage collection would block the second lock
	return keptLock{l, l.GCBlockstore.PinLock(ctx)}
}

// release unlocks the lock that is kept.
func (l *lockKeeper) release(ctx context.Context) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.kept != nil {
		l.kept.Unlock(ctx)
		l.kept = nil
	}
}

type keptLock struct {
	store *lockKeeper
	lock  blockstore.Unlocker
}

// Unlock implements blockstore.Unlocker.
func (l keptLock) Unlock(context.Context) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	l.store.kept = l.lock
}
