package pins

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/prefetch"
)

// notYours refuses to unpin or edit content that only other owners have pinned.
func notYours(c api.Cid) error {
	return httperr.With(http.StatusForbidden, fmt.Errorf(
		"%s is pinned for somebody else; its owner or an administrator may unpin it", c))
}

// Claim adds a claim to an entry, for the owner of ctx or for one of its requests. It chooses the
// values that the request omits, and refuses impossible ones.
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
	next.Pin.Allocations, err = p.allocate(ctx, next.Pin, preferred)
	if err != nil {
		return e, tooFewPeers{fmt.Errorf("choose holders of %s: %w", wanted.Cid, err)}
	}
	if !e.Pin.Defined() {
		prefetch.Offer(ctx, e.Cid.Cid, next.Pin.Allocations)
	}
	return next, nil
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

// allocate returns the holders of a pin. The current ones stay while there are enough of them.
func (p *Pinset) allocate(ctx context.Context, pin api.Pin,
	preferred []peer.ID) ([]peer.ID, error) {
	if pin.ReplicationFactorMin < 0 {
		return []peer.ID{}, nil // everywhere; clients need a list
	}
	// A full holder is replaced only if the pin did not fit on it.
	candidates := slices.DeleteFunc(p.o.Candidates(ctx), func(c placement.Candidate) bool {
		return c.Share == 0 && slices.Contains(pin.Allocations, c.ID) &&
			p.o.Holdings.Lacks(ctx, c.ID, pin.Cid)
	})
	return placement.Choose(pin.Cid.KeyString(), pin.PinOptions, pin.Allocations, preferred,
		candidates)
}

// isVersion reports whether a claim belongs to a published name. It lasts as long as the version.
func isVersion(c pinset.Claim) bool { return strings.HasPrefix(c.Owner, consensus.ForName) }

// isObject reports whether a claim belongs to a bucket with objects. It is removed only with them.
// A restore may leave claims of buckets that have none.
func (p *Pinset) isObject(ctx context.Context, c pinset.Claim) bool {
	id, ok := strings.CutPrefix(c.Owner, consensus.ForBucket)
	if !ok {
		return false
	}
	below := space.Object + "/" + id + "/"
	some, err := p.o.Consensus.ValuesBetween(consensus.WithStale(ctx), below, below+endOfKeys, 1)
	return len(some) > 0 || err != nil
}

// release removes the claim of the owner of ctx from an entry. An owner without one removes all
// claims that it may change, except the claims of names and buckets. The error is state.ErrNotFound
// when there is no pin.
func (p *Pinset) release(ctx context.Context, e pinset.Entry) (pinset.Entry, error) {
	who := consensus.OwnerOf(ctx)
	if !e.Pin.Defined() || !who.Sees(e) {
		return e, state.ErrNotFound
	}
	isObject := func(c pinset.Claim) bool { return p.isObject(ctx, c) }
	own := e.Of(who.Name).Defined()
	rest := e.Without(func(c pinset.Claim) bool {
		if own {
			return c.Owner == who.Name
		}
		return !isVersion(c) && !isObject(c) &&
			who.May(consensus.Change, consensus.AClaim, consensus.AccountOf(c))
	})
	if len(rest.Claims) == len(e.Claims) {
		e = e.Without(func(c pinset.Claim) bool { // the error must not name them
			return !who.May(consensus.See, consensus.APin, consensus.AccountOf(c))
		})
		if i := slices.IndexFunc(e.Claims, isVersion); i >= 0 {
			return e, httperr.With(http.StatusConflict, fmt.Errorf(
				"%s is a version of the published name %s; \"underlay names rm\" "+
					"removes that", e.Cid, e.Claims[i].Pin.Name))
		}
		if i := slices.IndexFunc(e.Claims, isObject); i >= 0 {
			return e, httperr.With(http.StatusConflict, fmt.Errorf(
				"%s was stored as %s; delete the objects of that bucket with this "+
					"content, and their versions", e.Cid, e.Claims[i].Pin.Name))
		}
		return e, notYours(e.Cid)
	}
	return p.TrimHolders(ctx, rest), nil
}

// TrimHolders removes surplus holders from an entry that has lost claims. It keeps them when it
// cannot choose.
func (p *Pinset) TrimHolders(ctx context.Context, e pinset.Entry) pinset.Entry {
	if e.Pin.Defined() {
		if holders, err := p.allocate(ctx, e.Pin, nil); err == nil {
			e.Pin.Allocations = holders
		}
	}
	return e
}

// endClaim removes the claim of the owner of ctx. It returns the pin as that owner saw it.
func (p *Pinset) endClaim(ctx context.Context, c api.Cid) (pin api.Pin, index uint64, err error) {
	done, err := p.update(ctx, "unpin", c, func(e pinset.Entry) (pinset.Entry, error) {
		pin = p.shown(ctx, e)
		return p.releaseUnsharded(ctx, e)
	})
	if errors.Is(err, errSharded) {
		err = p.unpinSharded(ctx, pin)
	}
	return pin, done.index, err
}
