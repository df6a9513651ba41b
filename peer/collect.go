package peer

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs"
)

// DropUnwanted removes the local pins that the pinset no longer assigns to this node, so that a
// collection frees their blocks. It sees every change that was acknowledged before the call. It
// waits until this node has the cluster's files, which a collection must keep. After a start it
// waits like Collect, and leaves the removals to a scan that takes longer.
func (p *Peer) DropUnwanted(ctx context.Context) error {
	if err := p.consensus.Barrier(ctx); err != nil {
		return fmt.Errorf("read the current pinset: %w", err)
	}
	p.files.FenceFailed(ctx)
	if err := p.files.CatchUp(ctx); err != nil {
		return err
	}
	if p.reconciler.AwaitChecked(ctx) != nil {
		return nil // a second pass over all pins would only delay Collect's refusal
	}
	return p.reconciler.DropUnwanted(ctx)
}

// hasFetchedAll reports whether this peer has all blocks of its pins and files that a member has.
// Until then, a block that seems unreferenced may only lack the blocks above it.
func (p *Peer) hasFetchedAll(ctx context.Context) bool {
	if p.consensus.Barrier(ctx) != nil || !p.reconciler.HasFetchedAll() {
		return false
	}
	whole, _ := p.files.IsComplete(ctx) // the caller asks again
	return whole || p.opts.Edge
}

// Removals returns a counter that increases after a collection or a command has removed blocks from
// this peer. Caches must then drop their copies of those blocks.
func (p *Peer) Removals() uint64 { return p.collections.removals.Load() }

// NoteRemoval records that a command has removed a block.
func (p *Peer) NoteRemoval() { p.collections.removals.Add(1) }

// collections counts the garbage collections on this peer's node.
type collections struct {
	// removals is the counter that Peer.Removals returns.
	removals    atomic.Uint64
	runs, freed atomic.Uint64
	nanoseconds atomic.Int64
}

// Collect removes the unreferenced blocks of this peer's node, and passes each block's CID to the
// callback. The caller must call DropUnwanted first. After a start, Collect waits for the first
// scan of the pins, because a peer is ready before that scan ends.
func (p *Peer) Collect(ctx context.Context, removed func(cid.Cid) error) error {
	return p.collectWith(ctx, p.maintainer.Collect, removed)
}

// collectWith runs a collection of the maintainer, and counts it.
func (p *Peer) collectWith(ctx context.Context, run func(context.Context, ipfs.RemovedFunc) error,
	removed func(cid.Cid) error) error {
	if err := p.reconciler.AwaitChecked(ctx); err != nil {
		return err
	}
	began := time.Now()
	defer func() {
		p.collections.nanoseconds.Add(int64(time.Since(began)))
		p.collections.runs.Add(1)
		p.NoteRemoval()
	}()
	return run(ctx, func(c cid.Cid, bytes int) error {
		// A block's size is never negative, so the conversion is safe.
		p.collections.freed.Add(uint64(bytes))
		return removed(c)
	})
}
