package pins

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins/backup"
)

// savedPage is the number of pins that are read together for a backup.
const savedPage = 512

// EachSaved calls f with all pins and their owners, ordered by the bytes of their CIDs. It includes
// every change acknowledged before the call.
func EachSaved(ctx context.Context, c *consensus.Consensus, f func(backup.Pin) error) error {
	return eachCounted(ctx, c, func(entry pinset.Entry, counted []pinset.StoredCharge) error {
		return f(backupPinOf(entry, counted))
	})
}

// EachEntry calls f with all pins and their claims, in the order of EachSaved.
func EachEntry(ctx context.Context, c *consensus.Consensus, f func(pinset.Entry) error) error {
	return eachCounted(ctx, c, func(entry pinset.Entry, _ []pinset.StoredCharge) error {
		return f(entry)
	})
}

// eachCounted is like EachEntry, but also passes each pin's charges. Unless ctx is from
// consensus.InReadSnapshot, an entry may be outdated when f gets it, because pins are read in
// batches.
func eachCounted(ctx context.Context, c *consensus.Consensus,
	f func(pinset.Entry, []pinset.StoredCharge) error) error {
	// The result is unused: the call checks that ctx has an owner, and waits for all acknowledged
	// changes.
	if _, err := c.Pins(ctx); err != nil {
		return err
	}
	for after := clusterapi.CidUndef; ; {
		page, counted, err := c.ChargedEntries(ctx, after, savedPage)
		if err != nil {
			return err
		}
		for i, entry := range page {
			if err := f(entry, counted[i]); err != nil {
				return err
			}
		}
		if len(page) < savedPage {
			return nil
		}
		after = page[len(page)-1].Cid
	}
}

// valuesPage is the number of values that are read together.
const valuesPage = 512

// EachValue calls f with the replicated values that belong in a backup, sorted by key, for
// from <= key < to.
func EachValue(ctx context.Context, c *consensus.Consensus, from, to string,
	f func(key string, data []byte) error) error {
	if err := authz.CheckOwner(ctx); err != nil {
		return err
	}
	for {
		page, err := c.ValuesBetween(ctx, from, to, valuesPage)
		if err != nil {
			return err
		}
		for _, v := range page {
			if space.Of(v.Key).NoBackup {
				continue
			}
			if err := f(v.Key, v.Data); err != nil {
				return err
			}
		}
		if len(page) < valuesPage {
			return nil
		}
		from = page[len(page)-1].Key + "\x00" // the smallest key after the page's last key
	}
}

// EndOfKeys is greater than every key, because keys are UTF-8.
const EndOfKeys = "\xff"

func backupPinOf(e pinset.Entry, counted []pinset.StoredCharge) backup.Pin {
	s := backup.Pin{Pin: e.Pin, Bytes: e.Bytes, Family: []byte(e.Family)}
	for _, c := range e.Claims {
		claim := backup.Claim{Owner: c.Owner, Account: c.Account, Copies: byte(c.Copies)}
		if len(e.Claims) > 1 {
			claim.Pin = &c.Pin
		}
		s.Claims = append(s.Claims, claim)
	}
	for _, c := range counted {
		s.Charges = append(s.Charges, backup.Charge{Account: c.Account, Bytes: c.Bytes})
	}
	return s
}

// KeepClaimFunc reports whether a restore keeps a current claim. revision is the revision of the
// claim's pin. saved is true if the backup has a claim of the same owner on that pin.
type KeepClaimFunc func(ctx context.Context, c pinset.Claim, revision uint64, saved bool) bool

// Commit commits pins as stored in a backup, and removes others, in one log entry. It keeps the
// current claims for which the callback keep returns true. A pin that has no claims in the backup
// gets a claim of the operator, and keeps its other current claims. Removing a missing pin is not
// an error.
//
// Pins that no member holds get new holders, maybe fewer than they ask for; the mover adds the
// others when it can. Commit does not wait for blocks.
func (r *Restore) Commit(ctx context.Context, pins []backup.Pin, remove []clusterapi.Cid,
	keep KeepClaimFunc) error {
	ctx = withoutQuota(ctx)
	var place *placer
	_, err := r.state.Transact(ctx, func(ctx context.Context) (ops []pinset.Op, err error) {
		if place, err = r.newPlacer(ctx); err != nil {
			return nil, err
		}
		ops = make([]pinset.Op, 0, len(pins)+len(remove))
		for _, pin := range pins {
			more, err := r.restoreOps(ctx, pin, place, keep)
			if err != nil {
				return nil, err
			}
			ops = append(ops, more...)
		}
		for _, c := range remove {
			entry, err := r.state.Local().Entry(ctx, c)
			if err != nil {
				return nil, err
			}
			rest := entry.Without(func(c pinset.Claim) bool { return !keep(ctx, c, entry.Revision, false) })
			if entry.Pin.Defined() && (len(rest.Claims) < len(entry.Claims) || !rest.Pin.Defined()) {
				ops = append(ops, r.allocator.TrimHolders(ctx, Write{}, rest).Op())
			}
		}
		return ops, nil
	}, consensus.CommitOptions{})
	if err != nil {
		return fmt.Errorf("commit %d changes: %w", len(pins)+len(remove), err)
	}
	r.notePlaced(place)
	return nil
}

// withoutQuota returns a context for changes that do not count against the caller's quota.
func withoutQuota(ctx context.Context) context.Context {
	who := authz.OwnerOf(ctx)
	who.MaxPins, who.MaxBytes = 0, 0
	return authz.WithOwner(ctx, who)
}

// restoreOps returns the operations that commit a pin of a backup.
func (r *Restore) restoreOps(ctx context.Context, pin backup.Pin, place *placer,
	keep KeepClaimFunc) ([]pinset.Op, error) {
	entry, err := r.state.Local().Entry(ctx, pin.Cid)
	if err != nil {
		return nil, err
	}
	current, shares := entry.Pin, place.release(pin)
	kept := entry.Without(func(c pinset.Claim) bool {
		saved := slices.ContainsFunc(pin.Claims, func(s backup.Claim) bool { return s.Owner == c.Owner })
		return !keep(ctx, c, entry.Revision, saved)
	})
	if pin.Claims == nil {
		entry = entry.With(pinset.Claim{Pin: pin.Pin})
	} else {
		entry = kept
	}
	for _, c := range pin.Claims {
		if !kept.PinOf(c.Owner).Defined() {
			claim := pinset.Claim{Owner: c.Owner, Account: c.Account, Pin: *cmp.Or(c.Pin, &pin.Pin),
				Copies: pinset.Copies(c.Copies)}
			entry = entry.With(claim)
		}
	}
	if kept.Pin.Defined() { // a pin with a kept claim stays on its current holders
		entry = r.allocator.TrimHolders(ctx, Write{}, entry)
	} else {
		entry.Layout = pinset.Layout{Bytes: pin.Bytes, Family: string(pin.Family)}
		entry.Pin.Allocations, err = r.holdersOf(ctx, pin, entry, current, place)
		if err != nil {
			return nil, fmt.Errorf("choose new holders for %s: %w", pin.Cid, err)
		}
		if !current.Defined() {
			place.count(entry, shares)
		}
	}
	if pin.Claims == nil {
		return []pinset.Op{entry.Op()}, nil
	}
	counted, err := r.chargesAfterRestore(ctx, pin, kept)
	if err != nil {
		return nil, err
	}
	return entry.OpsWithCharges(counted), nil
}

// chargesAfterRestore returns the current charges of the accounts whose claims are kept, and those
// of the backup for all others.
func (r *Restore) chargesAfterRestore(ctx context.Context, pin backup.Pin,
	kept pinset.Entry) ([]pinset.StoredCharge, error) {
	var charges []pinset.StoredCharge
	if kept.Pin.Defined() {
		current, err := r.state.Charges(ctx, pin.Cid)
		if err != nil {
			return nil, err
		}
		charges = slices.DeleteFunc(current, func(charge pinset.StoredCharge) bool {
			return !slices.ContainsFunc(kept.Claims,
				func(c pinset.Claim) bool { return c.Account == charge.Account })
		})
	}
	for _, c := range pin.Charges {
		if !isCharged(charges, c.Account) {
			charges = append(charges, pinset.StoredCharge{Account: c.Account, Bytes: c.Bytes})
		}
	}
	return charges, nil
}

func isCharged(charges []pinset.StoredCharge, account string) bool {
	return slices.ContainsFunc(charges, func(c pinset.StoredCharge) bool {
		return c.Account == account
	})
}

// holdersOf returns the holders of a restored pin: the backup's, if they are all storing members.
// Otherwise it chooses holders, and prefers those of the current pin. An expired pin always keeps
// the backup's holders.
func (r *Restore) holdersOf(ctx context.Context, pin backup.Pin, entry pinset.Entry,
	current clusterapi.Pin, place *placer) (holders []peer.ID, err error) {
	// The claim that put the saved pin on every peer may not be among the restored ones.
	narrowed := pin.IsPinEverywhere() && !entry.Pin.IsPinEverywhere()
	if pin.ExpiredAt(r.allocator.now()) || !narrowed && place.hasUsableHolders(pin.Pin) {
		if pin.Claims != nil || len(entry.Claims) == 1 {
			return pin.Allocations, nil
		}
		return r.allocator.TrimHolders(ctx, Write{}, entry).Pin.Allocations, nil
	}
	entry.Pin.Allocations = pin.Allocations
	if len(current.Allocations) > 0 { // prefer the current holders, which may have the content
		entry.Pin.Allocations = current.Allocations
	}
	if entry.Bytes == 0 {
		if entry.Bytes, err = r.allocator.node.EstimateSize(ctx, entry.Pin); err != nil {
			return nil, err
		}
	}
	return place.choose(entry)
}
