package ipfs

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// This file removes single blocks, for block rm and for the blocks outside the packs: those of a
// custom Datastore.Spec, of a filestore, and of format 1. They have no generations, so their uses
// are noted in memory while a removal runs.

// removalSlot holds the block removal that is running on a node, if any.
type removalSlot struct {
	mu      sync.Mutex // held during a removal
	running atomic.Pointer[removal]
}

// removal deletes blocks unless a request may rely on them.
type removal struct {
	mu   sync.Mutex
	used *blockSet // the blocks used since the removal began
	gcRound
	pinsSynced bool
	ended      chan struct{}
}

// beginRemoval waits for another removal, and for some time for earlier requests.
func (p *protectedStore) beginRemoval(ctx context.Context,
	wait time.Duration) (r gcRound, end func(), err error) {
	p.removals.mu.Lock()
	running := &removal{used: newBlockSet(), ended: make(chan struct{})}
	p.removals.running.Store(running)
	r, err = p.begin(ctx, wait)
	running.mu.Lock()
	defer running.mu.Unlock()
	running.gcRound = r
	return r, func() {
		p.removals.running.Store(nil)
		close(running.ended)
		p.removals.mu.Unlock()
	}, err
}

// GCLock implements blockstore.GCLocker, for block rm. That command then checks the pinset.
func (p *protectedStore) GCLock(ctx context.Context) blockstore.Unlocker {
	_, end, _ := p.beginRemoval(ctx, p.requestWait) // without a generation, all blocks count as used
	return unlocker(end)
}

// DeleteBlock implements blockstore.Blockstore. During a removal it may fail with packs.ErrInUse.
func (p *protectedStore) DeleteBlock(ctx context.Context, c cid.Cid) error {
	r := p.removals.running.Load()
	if r == nil {
		return p.GCBlockstore.DeleteBlock(ctx, c)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.used.has(c.Hash()) || !p.store.allowsRemoval(r.gcRound) {
		return packs.ErrInUse
	}
	if !r.pinsSynced { // or a power cut could bring back a removed pin without its block
		if err := p.syncPins(ctx); err != nil {
			return err
		}
		r.pinsSynced = true
	}
	return p.GCBlockstore.DeleteBlock(blocks.IfUnusedSince(ctx, r.before), c)
}

// HoldAll is Hold for a request that links to content without a fetch, and so cannot tell lost
// blocks from those that are not fetched yet. If a running collection may be removing that content,
// HoldAll waits for its end. The request then finds all of the content, or not even its root.
func (p *LocalPins) HoldAll(ctx context.Context, root cid.Cid) (release func()) {
	release = p.Hold(root)
	r := p.guard.removals.running.Load()
	if r == nil {
		return release
	}
	if status, _ := p.Status(ctx, root); status == clusterapi.IPFSPinStatusRecursive {
		return release
	}
	r.mu.Lock()
	begun := r.gcRound
	r.mu.Unlock()
	if !p.store.atRisk(root.Hash(), begun) {
		return release
	}
	select {
	case <-r.ended:
	case <-ctx.Done():
	}
	return release
}

// watchedStore tells the running removal of each use of a block, before that use.
type watchedStore struct {
	blockstore.Blockstore
	removals *removalSlot
}

func (s watchedStore) note(ctx context.Context, c cid.Cid) {
	if r := s.removals.running.Load(); r != nil && !blocks.IsCacheOnly(ctx) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.used.add(c.Hash())
	}
}

// Has implements blockstore.Blockstore.
func (s watchedStore) Has(ctx context.Context, c cid.Cid) (bool, error) {
	s.note(ctx, c)
	return s.Blockstore.Has(ctx, c)
}

// Get implements blockstore.Blockstore.
func (s watchedStore) Get(ctx context.Context, c cid.Cid) (block.Block, error) {
	s.note(ctx, c)
	return s.Blockstore.Get(ctx, c)
}

// GetSize implements blockstore.Blockstore.
func (s watchedStore) GetSize(ctx context.Context, c cid.Cid) (int, error) {
	s.note(ctx, c)
	return s.Blockstore.GetSize(ctx, c)
}

// Put implements blockstore.Blockstore.
func (s watchedStore) Put(ctx context.Context, b block.Block) error {
	s.note(ctx, b.Cid())
	return s.Blockstore.Put(ctx, b)
}

// PutMany implements blockstore.Blockstore.
func (s watchedStore) PutMany(ctx context.Context, all []block.Block) error {
	for _, b := range all {
		s.note(ctx, b.Cid())
	}
	return s.Blockstore.PutMany(ctx, all)
}
