package pins

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
)

// notOwnerError returns the error for an unpin or an edit of content that only other owners have
// pinned.
func notOwnerError(c clusterapi.Cid) error {
	return httperr.With(http.StatusForbidden, fmt.Errorf(
		"%s is pinned for somebody else; its owner or an administrator may unpin it", c))
}

// MayUnpin returns the error that an unpin by the owner of ctx would get now, or nil.
func (p *Pinset) MayUnpin(ctx context.Context, c clusterapi.Cid) error {
	entry, err := p.currentEntry(ctx, c)
	if err != nil {
		return err
	}
	_, err = p.Resources.withoutUnpinnedClaims(ctx, entry)
	return err
}

// unpinAndTrim returns an entry after an unpin by the owner of ctx, without surplus holders.
func (p *Pinset) unpinAndTrim(ctx context.Context, e pinset.Entry) (pinset.Entry, error) {
	rest, err := p.Resources.withoutUnpinnedClaims(ctx, e)
	if err != nil {
		return e, err
	}
	return p.Allocator.TrimHolders(ctx, Write{}, rest), nil
}

// withoutUnpinnedClaims decides which claims an unpin removes from an entry. If the owner of ctx
// has a claim, only that claim is removed. Otherwise, or with authz.WithAllOwners, all claims that
// authz.Removes selects are removed, except those that a resource needs. The error is
// state.ErrNotFound when there is no pin.
func (reg *Registry) withoutUnpinnedClaims(ctx context.Context,
	e pinset.Entry) (pinset.Entry, error) {
	who := authz.OwnerOf(ctx)
	if !e.Pin.Defined() || !who.Sees(e) {
		return e, state.ErrNotFound
	}
	if e.PinOf(who.Name).Defined() && !authz.ForAllOwners(ctx) {
		return e.Without(func(c pinset.Claim) bool { return c.Owner == who.Name }), nil
	}
	var reason error // the refusal for the first visible claim that a resource still needs
	rest := e.Without(func(c pinset.Claim) bool {
		account := authz.AccountOf(c)
		if !who.May(authz.See, authz.KindPin, account) {
			return false
		}
		if err := reg.whyNeeded(ctx, e.Cid, c); err != nil {
			reason = cmp.Or(reason, err)
			return false
		}
		return authz.Removes(ctx, account)
	})
	switch {
	case len(rest.Claims) < len(e.Claims):
		return rest, nil
	case reason != nil || who.Confined:
		return e, cmp.Or(reason, notOwnerError(e.Cid))
	}
	return e, httperr.With(http.StatusForbidden,
		fmt.Errorf("%s is pinned for somebody else; %w", e.Cid, authz.ErrNeedsAllOwners))
}

// endClaim is removeClaim with a refusal that names the records that need the content.
func (p *Pinset) endClaim(ctx context.Context,
	c clusterapi.Cid) (pin clusterapi.Pin, index uint64, err error) {
	pin, index, err = p.removeClaim(ctx, c)
	if refusal, ok := errors.AsType[UseFinder](err); ok {
		err = refusal.FindUses(consensus.WithStale(authz.AsOperator(ctx)))
	}
	return pin, index, err
}

// removeClaim removes the claim of the owner of ctx. It returns the pin as that owner saw it.
func (p *Pinset) removeClaim(ctx context.Context,
	c clusterapi.Cid) (pin clusterapi.Pin, index uint64, err error) {
	done, err := p.updateEntry(ctx, Write{}, "unpin", c, func(e pinset.Entry) (pinset.Entry, error) {
		pin = p.visiblePin(ctx, e)
		return p.unpinUnsharded(ctx, e)
	})
	if errors.Is(err, errSharded) {
		err = p.unpinSharded(ctx, pin)
	}
	return pin, done.index, err
}

// UnpinOwn is like Unpin, but never removes another claim, so it is safe to repeat. The error is
// state.ErrNotFound if the owner of ctx has no claim.
func (p *Pinset) UnpinOwn(ctx context.Context, c clusterapi.Cid) (pin clusterapi.Pin, err error) {
	_, err = p.updateEntry(ctx, Write{}, "unpin", c, func(e pinset.Entry) (pinset.Entry, error) {
		if !e.PinOf(authz.OwnerOf(ctx).Name).Defined() {
			return e, fmt.Errorf("you have no pin of your own on %s%.0w", c, state.ErrNotFound)
		}
		pin = p.visiblePin(ctx, e)
		return p.unpinUnsharded(ctx, e)
	})
	if errors.Is(err, errSharded) {
		err = badPin("%s is sharded content, which is made of several pins; use a plain unpin", c)
	}
	return pin, err
}
