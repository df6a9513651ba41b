package pins

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Claim adds a claim to an entry, for the owner of ctx or for one of its requests. It chooses the
// values that the request omits, and refuses impossible ones. The claim needs only as many
// connected peers as it asks for itself, and none if it asks for fewer than before.
func (p *Pinset) Claim(ctx context.Context, e pinset.Entry, owner string,
	wanted api.Pin) (pinset.Entry, error) {
	return p.claimFor(ctx, Write{}, e, owner, wanted)
}

// claimFor is Claim within a write.
func (p *Pinset) claimFor(ctx context.Context, w Write, e pinset.Entry, owner string,
	wanted api.Pin) (pinset.Entry, error) {
	return p.claim(ctx, w, e, consensus.PayerOf(ctx).ClaimOf(owner), wanted)
}

// claim is claimFor with a prepared claim, which names the owner and the paying account.
func (p *Pinset) claim(ctx context.Context, w Write, e pinset.Entry, made pinset.Claim,
	wanted api.Pin) (pinset.Entry, error) {
	copies, origin, err := p.copiesFor(ctx, w, made.Owner, wanted.PinOptions)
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
	request := p.holderRequestFor(e, max(0, copies.Min), wanted.Allocations)
	if w.upload != nil {
		request.Prefer = slices.Concat(request.Prefer, w.upload.Holders())
	}
	request.chosen = wanted.UserAllocations
	wanted.Timestamp, wanted.Allocations = p.o.Now(), nil
	made.Pin, made.Copies = wanted, origin
	next, err := p.withHolders(ctx, w, e.With(made), e.Pin, request)
	if err != nil && lowers(wanted, e.WithoutExpired(p.o.Now()).Of(made.Owner)) {
		request.Need = 0
		next, err = p.withHolders(ctx, w, e.With(made), e.Pin, request)
	}
	if err != nil {
		return e, err
	}
	if w.upload != nil && !e.Pin.Defined() {
		w.upload.Offer(e.Cid.Cid, next.Pin.Allocations)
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
// promised. held is the pin as all owners see it, if this owner may see it. A first claim of a
// write with a DefaultName, as in the console, takes the name and the metadata of held.
func (p *Pinset) mergeAdd(ctx context.Context, w Write, pin, before, held api.Pin) api.Pin {
	if !consensus.IsAdd(ctx) {
		return pin
	}
	if !before.Defined() || before.ExpiredAt(p.o.Now()) {
		if w.DefaultName == "" || !held.Defined() {
			pin.Name = cmp.Or(pin.Name, w.DefaultName)
			return pin
		}
		before = api.PinWithOpts(pin.Cid, api.PinOptions{Name: held.Name, Metadata: held.Metadata,
			ExpireAt: pin.ExpireAt})
	}
	pin = pinset.Strictest(pin, before)
	pin.Name = cmp.Or(pin.Name, before.Name, w.DefaultName)
	if len(before.Metadata) > 0 {
		metadata := maps.Clone(before.Metadata)
		maps.Copy(metadata, pin.Metadata)
		pin.Metadata = metadata
	}
	return pin
}
