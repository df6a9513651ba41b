package pins

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/prefetch"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Claim adds a claim to an entry, for the owner of ctx or for one of its requests. It chooses the
// values that the request omits, and refuses impossible ones. The claim needs only as many
// connected peers as it asks for itself, and none if it asks for fewer than before.
func (p *Pinset) Claim(ctx context.Context, e pinset.Entry, owner string,
	wanted api.Pin) (pinset.Entry, error) {
	return p.claim(ctx, e, consensus.PayerOf(ctx).ClaimOf(owner), wanted)
}

func (p *Pinset) claim(ctx context.Context, e pinset.Entry, made pinset.Claim,
	wanted api.Pin) (pinset.Entry, error) {
	copies, origin, err := p.copiesFor(ctx, made.Owner, wanted.PinOptions)
	if err != nil {
		return e, err
	}
	copies.SetIn(&wanted.PinOptions)
	switch {
	case !wanted.ExpireAt.IsZero() && wanted.ExpireAt.Before(p.o.Now()):
		return e, badPin("the pin of %s would expire in the past", wanted.Cid)
	case e.Pin.Defined() && e.Pin.Type != wanted.Type:
		return e, badPin("%s is pinned as %s; unpin it first", wanted.Cid, e.Pin.Type)
	}
	if err := checkMode(wanted, e.Of(made.Owner)); err != nil {
		return e, err
	}
	if !wanted.PinUpdate.Defined() { // an update inherits them
		if err := p.checkChosen(ctx, wanted.UserAllocations, e.Pin.UserAllocations); err != nil {
			return e, err
		}
	}
	e, err = p.withFamily(ctx, e, wanted.PinUpdate)
	if err != nil {
		return e, err
	}
	w := p.wishFor(e, max(0, copies.Min), wanted.Allocations)
	w.Prefer = slices.Concat(w.Prefer, prefetch.Holders(ctx))
	w.chosen = wanted.UserAllocations
	wanted.Timestamp, wanted.Allocations = p.o.Now(), nil
	made.Pin, made.Copies = wanted, origin
	next, err := p.withHolders(ctx, e.With(made), e.Pin, w)
	if err != nil && lowers(wanted, e.WithoutExpired(p.o.Now()).Of(made.Owner)) {
		w.Need = 0
		next, err = p.withHolders(ctx, e.With(made), e.Pin, w)
	}
	if err != nil {
		return e, err
	}
	if !e.Pin.Defined() {
		prefetch.Offer(ctx, e.Cid.Cid, next.Pin.Allocations)
	}
	return next, nil
}

// lowers reports whether a claim asks for fewer copies than the one that it replaces.
func lowers(claim, old api.Pin) bool {
	if !old.Defined() || claim.IsPinEverywhere() {
		return false
	}
	return old.IsPinEverywhere() || claim.ReplicationFactorMin < old.ReplicationFactorMin ||
		claim.ReplicationFactorMin == old.ReplicationFactorMin &&
			claim.ReplicationFactorMax < old.ReplicationFactorMax
}

// inherited returns the pin that an update from an entry copies. It has the copies that the owner
// has asked for, and the holders of the entry, which have most of the blocks.
func (p *Pinset) inherited(ctx context.Context, from pinset.Entry) (api.Pin, error) {
	pin := p.shown(ctx, from)
	source := from.WithoutExpired(p.o.Now()).ClaimOf(consensus.OwnerOf(ctx).Name)
	if !source.Pin.Defined() && len(from.Claims) == 1 {
		source = from.Claims[0]
	}
	asked, err := p.asked(ctx, source)
	if err != nil {
		return api.Pin{}, err
	}
	if asked.Defined() {
		replication.CopiesOf(asked.PinOptions).SetIn(&pin.PinOptions)
	}
	return pin, nil
}

// mergeAdd returns the pin of an add. If the caller has pinned the content before, the pin keeps
// options that the add does not name. It never gets an earlier expiry or fewer holders than were
// promised. held is the pin as all owners see it, if this owner may see it. An add in the console
// keeps held's name.
func (p *Pinset) mergeAdd(ctx context.Context, pin, before, held api.Pin) api.Pin {
	if !consensus.IsAdd(ctx) {
		return pin
	}
	called := consensus.AddName(ctx)
	if !before.Defined() || before.ExpiredAt(p.o.Now()) {
		if called == "" || !held.Defined() {
			pin.Name = cmp.Or(pin.Name, called)
			return pin
		}
		before = api.PinWithOpts(pin.Cid, api.PinOptions{Name: held.Name, Metadata: held.Metadata,
			ExpireAt: pin.ExpireAt})
	}
	pin = pinset.Strictest(pin, before)
	pin.Name = cmp.Or(pin.Name, before.Name, called)
	if len(before.Metadata) > 0 {
		metadata := maps.Clone(before.Metadata)
		maps.Copy(metadata, pin.Metadata)
		pin.Metadata = metadata
	}
	return pin
}
