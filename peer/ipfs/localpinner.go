package ipfs

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/ipfs/boxo/ipld/merkledag"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/pinview"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// localPinner replaces kubo's pinner. Garbage collection and announcements read the node's pins
// from it. The pinset is the durable record of all pins, so the local table only records which of
// them are here, and a change needs no sync. Two rules make that safe:
//
// First, a pin enters the table when all its blocks are on the disk, and the table is synced before
// a collection. A power cut can therefore only bring back pins whose blocks have not been
// collected.
//
// Second, a power cut may remove pins from the table that the pinset still wants. No collection
// runs until the table has been compared with the pinset, see Pins.CollectOnlyIf.
type localPinner struct {
	pinview.View
	table *pinTable
	holds holds
	// sync brings all stored blocks to the disk.
	sync func(context.Context) error
	// mayCollect refuses collections with its error.
	mayCollect atomic.Pointer[func() error]
	// lost is called when the store has failed.
	lost atomic.Pointer[func(error)]
}

var _ pin.Pinner = (*localPinner)(nil)

func newLocalPinner(table *pinTable, dag ipld.DAGService,
	sync func(context.Context) error) *localPinner {
	p := &localPinner{table: table, sync: sync, View: pinview.View{DAG: dag, Closing: table.closing}}
	p.Open = func(context.Context) (pinview.Pins, error) {
		return heldPins{table, p.holds.list()}, nil
	}
	return p
}

// RecursiveKeys streams the recursive pins. Every collection calls it first, and stops at an error
// in the stream.
func (p *localPinner) RecursiveKeys(ctx context.Context, detailed bool) <-chan pin.StreamedPin {
	if shared, ok := toAnnounce(ctx); ok {
		return shared.ofMine(ctx, p.View.RecursiveKeys(ctx, detailed))
	}
	err := p.table.sync(ctx)
	if refuse := p.mayCollect.Load(); err == nil && refuse != nil {
		err = (*refuse)()
	}
	if err == nil {
		return p.View.RecursiveKeys(ctx, detailed)
	}
	failed := make(chan pin.StreamedPin, 1)
	failed <- pin.StreamedPin{Err: err}
	close(failed)
	return failed
}

// DirectKeys streams the direct pins.
func (p *localPinner) DirectKeys(ctx context.Context, detailed bool) <-chan pin.StreamedPin {
	pins := p.View.DirectKeys(ctx, detailed)
	if shared, ok := toAnnounce(ctx); ok {
		return shared.ofMine(ctx, pins)
	}
	return pins
}

// Pin stores the node and pins it, with everything below it if recursive is set. It ignores the
// name, because names are part of the pinset.
func (p *localPinner) Pin(ctx context.Context, node ipld.Node, recursive bool, name string) error {
	if err := p.DAG.Add(ctx, node); err != nil {
		return fmt.Errorf("store block %s: %w", node.Cid(), err)
	}
	if !recursive {
		return p.PinWithMode(ctx, node.Cid(), pin.Direct, name)
	}
	if err := merkledag.FetchGraph(ctx, node.Cid(), p.DAG); err != nil {
		return fmt.Errorf("fetch %s: %w", node.Cid(), err)
	}
	return p.PinWithMode(ctx, node.Cid(), pin.Recursive, name)
}

// PinWithMode pins blocks that are stored here.
func (p *localPinner) PinWithMode(ctx context.Context, c cid.Cid, mode pin.Mode, _ string) error {
	if mode != pin.Recursive && mode != pin.Direct {
		return fmt.Errorf("pin %s: unrecognized pin mode", c)
	}
	return p.put(ctx, c, mode)
}

// put syncs the blocks and then pins them.
func (p *localPinner) put(ctx context.Context, c cid.Cid, mode pin.Mode) error {
	if err := p.syncBlocks(ctx); err != nil {
		return fmt.Errorf("sync blocks of %s: %w", c, err)
	}
	return p.table.put(ctx, c, mode)
}

func (p *localPinner) syncBlocks(ctx context.Context) error {
	err := p.sync(ctx)
	if lost := p.lost.Load(); lost != nil && errors.Is(err, packs.ErrFailed) {
		(*lost)(err)
	}
	return err
}

// Unpin removes a pin. Without recursive it removes only a direct one.
func (p *localPinner) Unpin(ctx context.Context, c cid.Cid, recursive bool) error {
	found, err := p.table.Get(ctx, c)
	switch {
	case err != nil:
		return err
	case found.Mode == pin.NotPinned:
		return pin.ErrNotPinned
	case found.Mode == pin.Recursive && !recursive:
		return fmt.Errorf("%s is pinned recursively", c)
	}
	return p.table.remove(ctx, c)
}

// Update pins to recursively if from is, and then unpins from if unpin is set.
func (p *localPinner) Update(ctx context.Context, from, to cid.Cid, unpin bool) error {
	found, err := p.table.Get(ctx, from)
	switch {
	case err != nil:
		return err
	case found.Mode != pin.Recursive:
		return fmt.Errorf("update pin of %s: it is not pinned recursively", from)
	}
	if err := merkledag.FetchGraph(ctx, to, p.DAG); err != nil {
		return fmt.Errorf("fetch %s: %w", to, err)
	}
	if err := p.put(ctx, to, pin.Recursive); err != nil || !unpin || from == to {
		return err
	}
	return p.table.remove(ctx, from)
}

// Flush returns when all pins made before are on the disk.
func (p *localPinner) Flush(ctx context.Context) error { return p.table.sync(ctx) }

// Close cancels running work and waits for it. The repository closes the table's store afterwards.
func (p *localPinner) Close() error {
	p.table.close()
	return nil
}
