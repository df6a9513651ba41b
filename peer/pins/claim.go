package pins

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/prefetch"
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
	low, high, err := p.factors(ctx, wanted.PinOptions)
	if err != nil {
		return e, err
	}
	wanted.ReplicationFactorMin, wanted.ReplicationFactorMax = low, high
	switch {
	case !wanted.ExpireAt.IsZero() && wanted.ExpireAt.Before(p.o.Now()):
		return e, badPin("the pin of %s would expire in the past", wanted.Cid)
	case e.Pin.Defined() && e.Pin.Type != wanted.Type:
		return e, badPin("%s is pinned as %s; unpin it first", wanted.Cid, e.Pin.Type)
	}
	if err := checkMode(wanted, e.Of(made.Owner)); err != nil {
		return e, err
	}
	preferred := wanted.UserAllocations
	if len(preferred) == 0 {
		preferred = wanted.Allocations
	}
	wanted.Timestamp, wanted.Allocations = p.o.Now(), nil
	made.Pin = wanted
	next := e.With(made)
	preferred = slices.Concat(preferred, prefetch.Holders(ctx))
	next.Pin.Allocations, err = p.holdersFor(ctx, next.Pin, low, preferred)
	if err != nil && lowers(wanted, e.WithoutExpired(p.o.Now()).Of(made.Owner)) {
		next.Pin.Allocations, err = p.holdersFor(ctx, next.Pin, 0, preferred)
	}
	if err != nil {
		return e, tooFewPeers{fmt.Errorf("choose holders of %s: %w", wanted.Cid, err)}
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

// inherited returns the pin that an update from an entry copies. It has the copies of the owner's
// own claim, and no holders if a stricter claim has chosen them.
func (p *Pinset) inherited(ctx context.Context, from pinset.Entry) api.Pin {
	pin := p.shown(ctx, from)
	own := from.WithoutExpired(p.o.Now()).Of(consensus.OwnerOf(ctx).Name)
	if own.Defined() && !sameCopies(own, from.Pin) {
		pin.ReplicationFactorMin = own.ReplicationFactorMin
		pin.ReplicationFactorMax = own.ReplicationFactorMax
		pin.Allocations = nil
	}
	return pin
}

func sameCopies(a, b api.Pin) bool {
	return a.ReplicationFactorMin == b.ReplicationFactorMin &&
		a.ReplicationFactorMax == b.ReplicationFactorMax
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

// holdersFor returns the holders of a pin after a change that needs so many connected ones. If a
// claim asks for more, the change neither fails for that claim nor replaces its absent holders.
func (p *Pinset) holdersFor(ctx context.Context, pin api.Pin, need int,
	preferred []peer.ID) ([]peer.ID, error) {
	if pin.IsPinEverywhere() || need >= pin.ReplicationFactorMin {
		return p.allocate(ctx, pin, preferred)
	}
	members, err := p.o.Consensus.Peers(ctx)
	if err != nil {
		return nil, err
	}
	return placement.Extend(pin, need, preferred, p.candidatesFor(ctx, pin), members)
}

// candidatesFor returns the connected members, without the full holders that a pin did not fit on.
func (p *Pinset) candidatesFor(ctx context.Context, pin api.Pin) []placement.Candidate {
	return slices.DeleteFunc(p.o.Candidates(ctx), func(c placement.Candidate) bool {
		return c.Share == 0 && slices.Contains(pin.Allocations, c.ID) &&
			p.o.Holdings.Lacks(ctx, c.ID, pin.Cid)
	})
}

// allocate returns the holders of a pin. The current ones stay while there are enough of them.
func (p *Pinset) allocate(ctx context.Context, pin api.Pin,
	preferred []peer.ID) ([]peer.ID, error) {
	if pin.ReplicationFactorMin < 0 {
		return []peer.ID{}, nil // everywhere; clients need a list
	}
	return placement.Choose(pin.Cid.KeyString(), pin.PinOptions, pin.Allocations, preferred,
		p.candidatesFor(ctx, pin))
}

// TrimHolders removes surplus holders from an entry that has lost claims. It keeps them when it
// cannot choose.
func (p *Pinset) TrimHolders(ctx context.Context, e pinset.Entry) pinset.Entry {
	if e.Pin.Defined() {
		if holders, err := p.holdersFor(ctx, e.Pin, 0, nil); err == nil {
			e.Pin.Allocations = holders
		}
	}
	return e
}
