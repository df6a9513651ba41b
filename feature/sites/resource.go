package sites

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	boxoipns "github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/shared/keys"
)

// This file implements pins.Resource.

// Kind implements pins.Resource.
func (*Sites) Kind() pins.Kind {
	return pins.Kind{Name: "names", Singular: "a published name", ClaimPrefix: authz.ForName,
		Counted: true}
}

// Roots implements pins.Resource. A name has one root for each CID among its versions.
func (s *Sites) Roots(ctx context.Context, f func(pins.Root) error) error {
	return s.eachSite(ctx, func(id, account string, site keys.Site) error {
		for c := range contentOf(site) {
			root := pins.Root{Cid: c, Account: account, Owner: authz.ForName + id, Name: site.Label}
			if err := f(root); err != nil {
				return err
			}
		}
		return nil
	})
}

// RootsOf implements pins.RootsByOwner.
func (s *Sites) RootsOf(ctx context.Context, prefix string, f func(pins.Root),
	unreadable func(prefix string, err error)) error {
	selects := func(id string) bool { return strings.HasPrefix(authz.ForName+id, prefix) }
	all, err := s.published.Readable(ctx, func(u records.UnreadableRecord) {
		if selects(u.ID) {
			unreadable(authz.ForName+u.ID, u.Err)
		}
	})
	for _, r := range all {
		if !selects(r.ID) {
			continue
		}
		root := pins.Root{Owner: authz.ForName + r.ID, Name: r.Value.Label}
		account, err := s.accountOf(ctx, r.ID)
		if err != nil {
			unreadable(root.Owner, err)
			continue
		}
		for c := range contentOf(r.Value) {
			root.Cid, root.Account = c, account
			f(root)
		}
	}
	return cmp.Or(err, ctx.Err())
}

// eachSite calls f with each stored name, its IPNS name and its account. It fails if one is
// unreadable.
func (s *Sites) eachSite(ctx context.Context,
	f func(id, account string, site keys.Site) error) error {
	all, err := s.published.All(ctx)
	if err != nil {
		return err
	}
	for _, r := range all {
		account, err := s.accountOf(ctx, r.ID)
		if err != nil {
			return err
		}
		if err := f(r.ID, account, r.Value); err != nil {
			return err
		}
	}
	return nil
}

// accountOf returns the account of the name with an IPNS name, from this peer's applied state.
func (s *Sites) accountOf(ctx context.Context, id string) (string, error) {
	name, err := boxoipns.NameFromString(id)
	if err != nil {
		return "", fmt.Errorf("read the published name %s: %w", id, err)
	}
	owner, err := s.o.Keys.Owner(consensus.WithStale(ctx), name)
	return owner.Value, err
}

// Needs implements pins.Resource.
func (s *Sites) Needs(ctx context.Context, c pinset.Claim) error {
	r, err := s.published.Get(ctx, strings.TrimPrefix(c.Owner, authz.ForName))
	if err != nil {
		return fmt.Errorf("look up the published name %s: %w", c.Pin.Name, err)
	}
	if !contentOf(r.Value)[c.Pin.Cid] {
		return nil
	}
	return conflict("%s is a version of the published name %s; \"underlay names rm\" removes that",
		c.Pin.Cid, c.Pin.Name)
}

// HandOver implements pins.Resource. It only counts the names, because each belongs to the owner of
// its key, and the keys are handed over next.
func (s *Sites) HandOver(ctx context.Context, from string, to authz.Owner) (n int, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return 0, err
	}
	if s.lists != nil {
		if err := s.lists.BeforeHandOver(ctx, from, to.Name); err != nil {
			return 0, err
		}
	}
	err = s.eachSite(ctx, func(_, account string, site keys.Site) error {
		if account == from && !site.Plain {
			n++
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return n, nil
}
