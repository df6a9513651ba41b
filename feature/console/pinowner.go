package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// ownersOf names the accounts that own claims on a pin. It omits the operator.
func (c *call) ownersOf(cid api.Cid) string {
	claims, _ := c.o.Pins.Owners(consensus.WithStale(c.ctx), cid) // none if it has just been removed
	var names []string
	for _, claim := range claims {
		if account := consensus.AccountOf(claim); account != "" && isOwnClaim(claim) {
			names = append(names, c.Who(account))
		}
	}
	return strings.Join(names, ", ")
}

// checkEditable returns an error unless the user can change the options of a pin, or replace it.
func (c *call) checkEditable(cid api.Cid) error {
	if !c.can(pinPath(cid), access.Pin) {
		return fault.Errorf(http.StatusForbidden, "you may not change pins; ask an administrator for "+
			"that right")
	}
	claims, err := c.o.Pins.Owners(c.ctx, cid)
	if _, ok := consensus.OwnerOf(c.ctx).Edits(claims); ok || err != nil {
		return notPinned(cid, err)
	}
	var owners []string
	advice := ""
	for _, claim := range claims {
		owners = append(owners, cmp.Or(c.o.Pins.KindOf(claim).One, c.Who(claim.Owner)))
		if !consensus.IsResource(claim.Owner) {
			advice = "; ask " + c.contactFor(claim.Owner) + " to change it"
		}
	}
	slices.Sort(owners)
	return fault.Errorf(http.StatusForbidden, "the pin %s belongs to %s%s", short(cid.String()),
		strings.Join(slices.Compact(owners), " and "), advice)
}

// mayRemove reports whether the user can remove a claim on a pin.
func (c *call) mayRemove(cid api.Cid) bool { return c.o.Pins.MayUnpin(c.ctx, cid) == nil }

// explainRefusal improves the error of a change to a pin. It names the owners if they are the
// reason.
func (c *call) explainRefusal(cid api.Cid, err error) error {
	if err != nil && fault.Status(err) == http.StatusForbidden {
		return cmp.Or(c.checkEditable(cid), err)
	}
	return notPinned(cid, err)
}
