package peer

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/blockstore"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// DropUnwanted removes the local pins that the pinset no longer assigns to this node, so that a
// collection frees their blocks. It sees every change that was acknowledged before the call. It
// waits until this node has the cluster's files, which a collection must keep.
func (p *Peer) DropUnwanted(ctx context.Context) error {
	if err := p.consensus.Barrier(ctx); err != nil {
		return fmt.Errorf("read the current pinset: %w", err)
	}
	if err := p.files.CatchUp(ctx); err != nil {
		return err
	}
	return p.reconciler.DropUnwanted(ctx)
}

// Removals returns a counter that increases after a collection or a command has removed blocks from
// this peer. Caches must then drop their copies of those blocks.
func (p *Peer) Removals() uint64 { return p.collections.removals.Load() }

// NoteRemoval records that a command has removed a block.
func (p *Peer) NoteRemoval() { p.collections.removals.Add(1) }

// collections counts the garbage collections on this peer's node.
type collections struct {
	removals    atomic.Uint64 // see Removals
	runs, freed atomic.Uint64
	nanoseconds atomic.Int64
}

// Collection counts a garbage collection on this peer's node, from now until end is called. It also
// counts the bytes that the collection deletes from the returned store.
func (p *Peer) Collection(
	store blockstore.GCBlockstore) (counted blockstore.GCBlockstore, end func()) {
	began := time.Now()
	return countingStore{p.localPins.Sparing(store), &p.collections.freed}, func() {
		p.collections.nanoseconds.Add(int64(time.Since(began)))
		p.collections.runs.Add(1)
		p.keeper.Collected()
		p.NoteRemoval()
	}
}

// countingStore counts the bytes of deleted blocks.
type countingStore struct {
	blockstore.GCBlockstore
	freed *atomic.Uint64
}

// DeleteBlock implements blockstore.Blockstore.
func (s countingStore) DeleteBlock(ctx context.Context, c cid.Cid) error {
	size, unknown := s.GetSize(blocks.ForVisitor(ctx), c) // which does not count as a use
	err := s.GCBlockstore.DeleteBlock(ctx, c)
	if err == nil && unknown == nil {
		s.freed.Add(uint64(size)) // not negative
	}
	return err
}

// Marking returns the store and the pinner for kubo's collector, see [ipfs.LocalPins.Marking].
func (p *Peer) Marking(store blockstore.GCBlockstore) (blockstore.GCBlockstore, pin.Pinner) {
	return p.localPins.Marking(store)
}
