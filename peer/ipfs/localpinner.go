package ipfs

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// localPinner replaces kubo's pinner. Announcements read the node's pins from it.
//
// The pinset is the durable record of all pins, so the local table only records which of
// them this node holds, and a change needs no sync. Two rules make that safe:
//
// First, a pin enters the table when all its blocks are on the disk, and the table is synced before
// a collection. A power cut can therefore only bring back pins whose blocks have not been
// collected.
//
// Second, a power cut may remove pins from the table that the pinset still wants. No collection
// runs until the table has been compared with the pinset, see LocalPins.CollectOnlyIf.
type localPinner struct {
	PinView
	table *pinTable
	// sync flushes all stored blocks to the disk.
	sync func(context.Context) error
	// onFailure is called when the store has failed.
	onFailure atomic.Pointer[func(error)]
}

var _ pin.Pinner = (*localPinner)(nil)

func newLocalPinner(table *pinTable, dag ipld.DAGService,
	sync func(context.Context) error) *localPinner {
	p := &localPinner{table: table, sync: sync, PinView: PinView{DAG: dag, Closing: table.closing}}
	p.Open = func(context.Context) (PinSnapshot, error) { return table, nil }
	return p
}

// RecursiveKeys streams the recursive pins.
func (p *localPinner) RecursiveKeys(ctx context.Context, detailed bool) <-chan pin.StreamedPin {
	return filterAnnounced(ctx, p.PinView.RecursiveKeys(ctx, detailed))
}

// DirectKeys streams the direct pins.
func (p *localPinner) DirectKeys(ctx context.Context, detailed bool) <-chan pin.StreamedPin {
	return filterAnnounced(ctx, p.PinView.DirectKeys(ctx, detailed))
}

// errPinsetOnly refuses a change that bypasses the pinset. Kubo's commands get another pinner.
var errPinsetOnly = errors.New("local pins follow the pinset, and cannot be changed directly")

// Pin implements pin.Pinner by refusing.
func (*localPinner) Pin(context.Context, ipld.Node, bool, string) error { return errPinsetOnly }

// Unpin implements pin.Pinner by refusing.
func (*localPinner) Unpin(context.Context, cid.Cid, bool) error { return errPinsetOnly }

// Update implements pin.Pinner by refusing.
func (*localPinner) Update(context.Context, cid.Cid, cid.Cid, bool) error { return errPinsetOnly }

// PinWithMode syncs local blocks and then pins them. It ignores the name, which is in the pinset.
func (p *localPinner) PinWithMode(ctx context.Context, c cid.Cid, mode pin.Mode, _ string) error {
	if mode != pin.Recursive && mode != pin.Direct {
		return fmt.Errorf("pin %s: unrecognized pin mode", c)
	}
	if err := p.syncBlocks(ctx); err != nil {
		return fmt.Errorf("sync blocks of %s: %w", c, err)
	}
	return p.table.put(ctx, c, mode)
}

func (p *localPinner) syncBlocks(ctx context.Context) error {
	err := p.sync(ctx)
	if lost := p.onFailure.Load(); lost != nil && errors.Is(err, packs.ErrFailed) {
		(*lost)(err)
	}
	return err
}

// Flush returns when all pins made before are on the disk.
func (p *localPinner) Flush(ctx context.Context) error { return p.table.sync(ctx) }

// Close cancels running work and waits for it. The repository closes the table's store afterwards.
func (p *localPinner) Close() error {
	p.table.close()
	return nil
}
