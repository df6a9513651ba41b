package replication

import (
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// Rules give claims their number of copies.
type Rules struct {
	Default Copies
	// Agreed is false while Default is only this peer's setting. Existing claims then keep their
	// number.
	Agreed bool
	// FirstDefault is the cluster's first default. SetByOperator reports whether the operator has
	// chosen one since, other than by the settings.
	FirstDefault  Copies
	SetByOperator bool
	Owners        map[string]Copies // resources with their own number, by the owner of their claims
}

// CopiesOf returns the copies in the options of a pin.
func CopiesOf(o clusterapi.PinOptions) Copies {
	return Copies{o.ReplicationFactorMin, o.ReplicationFactorMax}
}

// SetIn sets the copies in the options of a pin.
func (c Copies) SetIn(o *clusterapi.PinOptions) {
	o.ReplicationFactorMin = c.Min
	o.ReplicationFactorMax = c.Max
}

// DefaultOf returns the copies of an owner's claims that have no number of their own.
func (r Rules) DefaultOf(owner string) Copies {
	if own, found := r.Owners[owner]; found {
		return own
	}
	return r.Default
}

// FollowsDefault reports whether a claim has no number of its own. Releases before 0.4 did not
// record that. Their claims follow if they have the first default. Resources could never ask for a
// number, so their claims follow as soon as the operator has chosen one.
func (r Rules) FollowsDefault(c pinset.Claim) bool {
	if c.Copies != pinset.UnknownCopies {
		return c.Copies == pinset.DefaultCopies
	}
	_, own := r.Owners[c.Owner]
	return CopiesOf(c.Pin.PinOptions) == r.FirstDefault || own ||
		r.SetByOperator && authz.IsResource(c.Owner)
}

// Apply returns an entry with the current numbers in its claims, and whether any has changed.
func (r Rules) Apply(e pinset.Entry) (_ pinset.Entry, changed bool) {
	if e.Pin.Type != clusterapi.DataType || !slices.ContainsFunc(e.Claims, r.outdated) {
		return e, false
	}
	return e.WithCopies(func(c *pinset.Claim) {
		if r.outdated(*c) {
			r.DefaultOf(c.Owner).SetIn(&c.Pin.PinOptions)
			c.Copies = pinset.DefaultCopies
		}
	}), true
}

func (r Rules) outdated(c pinset.Claim) bool {
	_, own := r.Owners[c.Owner]
	if own && c.Copies == pinset.UnknownCopies { // record that the claim follows the default
		return true
	}
	return (r.Agreed || own) && CopiesOf(c.Pin.PinOptions) != r.DefaultOf(c.Owner) &&
		r.FollowsDefault(c)
}
