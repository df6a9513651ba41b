package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// ownerNames names the accounts that own claims on a pin. It omits the operator.
func (ps pinStore) ownerNames(c *call, cid clusterapi.Cid) string {
	// After an error, such as a pin that was just removed, no owners are shown.
	claims, _ := ps.Owners(consensus.WithStale(c.ctx), cid)
	var names []string
	for _, claim := range claims {
		if account := authz.AccountOf(claim); account != "" && isOwnClaim(claim) {
			names = append(names, c.Who(account))
		}
	}
	return strings.Join(names, ", ")
}

// checkEditable returns an error unless the user can change the options of a pin, or replace it.
func (ps pinStore) checkEditable(c *call, cid clusterapi.Cid) error {
	if !c.can(pinPath(cid), access.Pin) {
		return fault.Errorf(http.StatusForbidden, "you may not change pins; ask an administrator for "+
			"that right")
	}
	claims, err := ps.Owners(c.ctx, cid)
	if _, ok := authz.OwnerOf(c.ctx).EditableClaim(claims); ok || err != nil {
		return notPinned(cid, err)
	}
	var owners []string
	advice := ""
	for _, claim := range claims {
		owners = append(owners, cmp.Or(ps.kindOf(claim).Singular, c.Who(claim.Owner)))
		if !authz.IsResource(claim.Owner) {
			advice = "; ask " + contactFor(c, claim.Owner) + " to change it"
		}
	}
	slices.Sort(owners)
	return fault.Errorf(http.StatusForbidden, "the pin %s belongs to %s%s", short(cid.String()),
		strings.Join(slices.Compact(owners), " and "), advice)
}

// mayRemove reports whether the user can remove a claim on a pin.
func (ps pinStore) mayRemove(c *call, cid clusterapi.Cid) bool {
	return ps.MayUnpin(c.ctx, cid) == nil
}

// mayRemoveForAll reports whether the user is an administrator who can remove the claims of other
// accounts on a pin.
func (ps pinStore) mayRemoveForAll(c *call, cid clusterapi.Cid) bool {
	who := authz.OwnerOf(c.ctx)
	if who.Confined || ps.MayUnpin(authz.WithAllOwners(c.ctx), cid) != nil {
		return false
	}
	claims, _ := ps.Owners(c.ctx, cid) // after an error, the page does not offer the removal
	return slices.ContainsFunc(claims, func(claim pinset.Claim) bool {
		return !authz.Removes(c.ctx, authz.AccountOf(claim))
	})
}

// removalContext returns the context for the removals of a form. The button "Remove for all owners"
// extends them to the claims of other accounts.
func removalContext(c *call) context.Context {
	if c.form.Get("do") == removeForAll {
		return authz.WithAllOwners(c.ctx)
	}
	return c.ctx
}

// removeForAll is the value of the button "Remove for all owners".
const removeForAll = "remove-all-owners"

// explainRefusal turns the error of a change to a pin into a message for the user. If the change
// was forbidden because others own the pin, the message names those owners.
func (ps pinStore) explainRefusal(c *call, cid clusterapi.Cid, err error) error {
	if errors.Is(err, authz.ErrNeedsAllOwners) {
		return fault.Errorf(http.StatusForbidden, "the pin %s belongs to somebody else; use “Remove "+
			"for all owners” to remove it", short(cid.String()))
	}
	if err != nil && fault.Status(err) == http.StatusForbidden {
		return cmp.Or(ps.checkEditable(c, cid), err)
	}
	return notPinned(cid, err)
}
