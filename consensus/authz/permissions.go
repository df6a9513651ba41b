package authz

import (
	"slices"
	"strings"

	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
)

// Permission is the right to see or to change a resource.
type Permission int

// The values of Permission.
const (
	See    Permission = iota // read a resource, and find it in lists
	Change                   // replace, rename, hand over or remove a resource
)

// ResourceKind is a kind of resource that accounts own.
type ResourceKind int

// The kinds of resources. Use KindClaim for any other resource that only its account may see and
// change.
const (
	KindPin   ResourceKind = iota // a pinned CID
	KindClaim                     // an account's options for a CID that it has pinned or requested
	KindKey                       // a key, and the name that is published with it
	KindFile                      // a tree of `ipfs files`
	KindEvent                     // a change of a pin
)

// Anybody is the pseudo-account that owns the shared file tree. It also owns the pinning service
// requests that a release before 0.3 stored without an account. All accounts except tenants
// (Owner.Tenant) may see and change its resources.
const Anybody = "anybody"

// May is the single authorization rule, used by all APIs. It reports whether o has a permission for
// a resource. The parameter owner is the resource's account, and is empty for the operator, who
// owns everything that no other account does.
//
// Accounts may see and change their own resources. Owners that are not Confined also act for the
// operator, and may see and change everything. Confined owners may see everybody's pins, keys and
// events, unless Tenant is set. A context without an owner has no rights.
func (o Owner) May(do Permission, what ResourceKind, owner string) bool {
	switch {
	case o.Name == nobody:
		return false
	case !o.Confined, owner == o.Name:
		return true
	case owner == Anybody, do == See && what != KindClaim && what != KindFile:
		return !o.Tenant
	default:
		return false
	}
}

// Sees reports whether the owner may see a pin. A pin belongs to the accounts of all its claims.
func (o Owner) Sees(e pinset.Entry) bool {
	if len(e.Claims) == 0 { // a pin stored without claims belongs to the operator
		return o.May(See, KindPin, "")
	}
	return slices.ContainsFunc(e.Claims, func(c pinset.Claim) bool {
		return o.May(See, KindPin, AccountOf(c))
	})
}

// EditableClaim returns the claim that changes when the owner edits a pin. That is the owner's own
// claim, if there is one. Otherwise it is the pin's only claim, provided that the owner may change
// it and that it is not a resource's claim.
func (o Owner) EditableClaim(claims []pinset.Claim) (_ pinset.Claim, ok bool) {
	for _, c := range claims {
		sole := len(claims) == 1 && !IsResource(c.Owner)
		if c.Owner == o.Name || sole && o.May(Change, KindClaim, c.Owner) {
			return c, true
		}
	}
	return pinset.Claim{}, false
}

// FilesAccount returns the account whose file tree the owner uses. It is empty for the shared tree.
func (o Owner) FilesAccount() string {
	if o.May(Change, KindFile, Anybody) {
		return ""
	}
	return o.Name
}

// MayChangeFiles reports whether the owner may change the file tree that it uses.
func (o Owner) MayChangeFiles() bool { return !o.NoFiles || o.FilesAccount() != "" }

// FilesAdvice ends the message of each refusal that Owner.NoFiles causes.
const FilesAdvice = "that needs a token made with --files, or an administrator's " +
	"\"underlay token update --files ID\""

// Mask returns a pin without the names, metadata and origins of accounts hidden from the owner.
func (o Owner) Mask(e pinset.Entry) pinset.Entry {
	if o.Tenant && len(e.Claims) > 1 {
		own := e.Without(func(c pinset.Claim) bool { return !o.May(See, KindPin, AccountOf(c)) }).Pin
		e.Pin = pinmerge.Mask(e.Pin, own)
	}
	return e
}

// VisibleEvent returns a pinset change as the owner sees it. For an owner that sees only its own
// pins, the removal of its last claim appears as an unpin.
func (o Owner) VisibleEvent(e pinset.Event) (_ pinset.Event, sees bool) {
	if o.May(See, KindEvent, Anybody) {
		return e, true
	}
	i := slices.IndexFunc(e.Accounts, func(s pinset.AccountChange) bool {
		return o.May(See, KindEvent, s.Account)
	})
	if i < 0 {
		return e, len(e.Accounts) == 0 && o.May(See, KindEvent, "")
	}
	e.Name = e.Accounts[i].Name
	if e.Accounts[i].Gone {
		e.Kind = pinset.OpUnpin
	}
	if !o.May(See, KindEvent, e.By) {
		e.By = ByCluster
	}
	return e, true
}

// Some claims belong to a resource rather than directly to an account. Their Owner is a prefix
// followed by the resource's ID, and their Account is the resource's account.
const (
	ForRequest = pinset.ForRequest // prefix for a request of the pinning service
	ForName    = "name "           // prefix for a published name
	ForBucket  = "bucket "         // prefix for an S3 bucket

	forOther = "of " // prefix for any other kind of resource, see ClaimPrefix
)

// ClaimPrefix returns the prefix for the claims of any other kind of resource, such as "albums".
func ClaimPrefix(kind string) string { return forOther + kind + " " }

// IsResource reports whether the owner of a claim is a resource, and not an account.
func IsResource(owner string) bool {
	return strings.HasPrefix(owner, ForRequest) || strings.HasPrefix(owner, ForName) ||
		strings.HasPrefix(owner, ForBucket) || strings.HasPrefix(owner, forOther)
}

// PrivatePin is the prefix of the name of a claim on encrypted content. It identifies such content
// even if a restore brings back the pin without the record of its object.
const PrivatePin = "private content of "

// IsPrivate reports whether a claim is on encrypted content, see PrivatePin.
func IsPrivate(c pinset.Claim) bool { return strings.HasPrefix(c.Pin.Name, PrivatePin) }

// AccountOf returns the account that a claim belongs to, for May.
func AccountOf(c pinset.Claim) string {
	switch {
	case !IsResource(c.Owner):
		return c.Owner
	case c.Account == "" && strings.HasPrefix(c.Owner, ForRequest):
		return Anybody
	case c.Account == ByCluster:
		return ""
	default:
		return c.Account
	}
}

// ClaimOf returns a new claim made by o. The parameter by becomes the claim's Owner: it names
// either the account or one of its resources.
func (o Owner) ClaimOf(by string) pinset.Claim {
	c := pinset.Claim{Owner: by}
	switch {
	case o.Limited():
		c.Account = o.Name
	case IsResource(c.Owner):
		c.Account = o.Name
		if c.Account == "" {
			c.Account = ByCluster
		}
	}
	return c
}
