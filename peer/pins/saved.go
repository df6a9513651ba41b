package pins

import (
	"context"
	"fmt"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/backup"
)

// savedPage is the number of pins that are read together for a backup.
const savedPage = 512

// EachSaved calls f with all pins and their owners, ordered by the bytes of their CIDs. It includes
// every change acknowledged before the call.
func (p *Pinset) EachSaved(ctx context.Context, f func(backup.Pin) error) error {
	pins, err := p.o.Consensus.Pins(ctx)
	if err != nil {
		return err
	}
	return consensus.EachPage(ctx, pins, savedPage, consensus.Every, func(page []api.Pin) error {
		for _, pin := range page {
			entry, err := pins.Entry(ctx, pin.Cid)
			if err != nil {
				return err
			}
			counted, err := p.o.Consensus.Counted(pin.Cid)
			if err != nil {
				return err
			}
			if !entry.Pin.Defined() { // unpinned meanwhile
				continue
			}
			if err := f(saved(entry, counted)); err != nil {
				return err
			}
		}
		return nil
	})
}

func saved(e pinset.Entry, counted []pinset.Counted) backup.Pin {
	s := backup.Pin{Pin: e.Pin}
	for _, c := range e.Claims {
		claim := backup.Claim{Owner: c.Owner, Account: c.Account}
		if len(e.Claims) > 1 {
			claim.Pin = &c.Pin
		}
		s.Claims = append(s.Claims, claim)
	}
	for _, c := range counted {
		s.Counted = append(s.Counted, backup.Counted{Account: c.Account, Bytes: c.Bytes})
	}
	return s
}

// CommitPins commits pins as stored in a backup, and removes others, in one log entry. Pins without
// owners belong to the cluster, alongside the claims of others. Removing a missing pin is not an
// error. Pins that no member holds get new holders. CommitPins does not wait for blocks.
func (p *Pinset) CommitPins(ctx context.Context, pins []backup.Pin, remove []api.Cid) error {
	who := consensus.OwnerOf(ctx)
	who.MaxPins, who.MaxBytes = 0, 0 // they do not count against the caller's quota
	ctx = consensus.WithOwner(ctx, who)
	members, err := p.o.Consensus.Peers(ctx)
	if err != nil {
		return err
	}
	_, err = p.o.Consensus.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		ops := make([]pinset.Op, 0, len(pins)+len(remove))
		for _, pin := range pins {
			more, err := p.restoreOps(ctx, pin, members)
			if err != nil {
				return nil, err
			}
			ops = append(ops, more...)
		}
		for _, c := range remove {
			if entry, err := p.o.Consensus.Local().Entry(ctx, c); err != nil {
				return nil, err
			} else if entry.Pin.Defined() {
				ops = append(ops, pinset.UnpinOp(c).IfRevision(entry.Revision))
			}
		}
		return ops, nil
	})
	if err != nil {
		return fmt.Errorf("commit %d changes: %w", len(pins)+len(remove), err)
	}
	return nil
}

// restoreOps returns the operations that commit a pin of a backup.
func (p *Pinset) restoreOps(ctx context.Context, pin backup.Pin,
	members []peer.ID) ([]pinset.Op, error) {
	entry, err := p.o.Consensus.Local().Entry(ctx, pin.Cid)
	if err != nil {
		return nil, err
	}
	if pin.Claims == nil {
		entry = entry.With(pinset.Claim{Pin: pin.Pin})
	} else {
		entry = entry.Without(func(pinset.Claim) bool { return true })
	}
	for _, c := range pin.Claims {
		claim := pinset.Claim{Owner: c.Owner, Account: c.Account, Pin: pin.Pin}
		if c.Pin != nil {
			claim.Pin = *c.Pin
		}
		entry = entry.With(claim)
	}
	if entry.Pin.Allocations, err = p.holdersOf(ctx, pin, entry, members); err != nil {
		return nil, fmt.Errorf("choose new holders for %s: %w", pin.Cid, err)
	}
	if pin.Claims == nil {
		return []pinset.Op{entry.Op()}, nil
	}
	counted := make([]pinset.Counted, len(pin.Counted))
	for i, c := range pin.Counted {
		counted[i] = pinset.Counted{Account: c.Account, Bytes: c.Bytes}
	}
	return entry.Counting(counted), nil
}

// holdersOf returns the holders of a restored pin: the backup's, or new ones if some of them are
// not members. An expired pin keeps its own.
func (p *Pinset) holdersOf(ctx context.Context, pin backup.Pin, entry pinset.Entry,
	members []peer.ID) ([]peer.ID, error) {
	stranger := func(id peer.ID) bool { return !slices.Contains(members, id) }
	unheld := pin.Type == api.DataType && !pin.IsPinEverywhere() && len(pin.Allocations) == 0
	if pin.ExpiredAt(p.o.Now()) || !unheld && !slices.ContainsFunc(pin.Allocations, stranger) {
		if pin.Claims != nil || len(entry.Claims) == 1 {
			return pin.Allocations, nil
		}
		return p.TrimHolders(ctx, entry).Pin.Allocations, nil
	}
	entry.Pin.Allocations = slices.DeleteFunc(slices.Clone(pin.Allocations), stranger)
	return p.allocate(ctx, entry.Pin, nil)
}
