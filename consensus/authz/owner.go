package authz

import (
	"context"
	"errors"

	"github.com/underlay/underlay/internal/callopts"
)

// Owner is the account that a request acts for. It owns the claims that the request makes. The zero
// Owner is the operator. A context has no owner until WithOwner or AsOperator gives it one.
type Owner struct {
	// Name is the ID of the account. An account that was created for a credential is named after that
	// credential: "user NAME" or "token ID".
	Name string `json:"Name"`
	// Confined owners can change only their own resources, see May.
	Confined bool `json:"Confined"`
	// Tenant owners are further limited to seeing only their own resources.
	Tenant bool `json:"Apart"`
	// Publishes is the label of the only name that the request may see and publish; empty: no limit.
	Publishes string `json:"Publishes"`
	// NoFiles forbids changes of the shared file tree, and of the name of the shared key self.
	NoFiles bool `json:"NoFiles,omitempty"`
	// MaxPins and MaxBytes bound the owner's pins; 0 means no limit.
	MaxPins  uint64 `json:"MaxPins"`
	MaxBytes uint64 `json:"MaxBytes"`
}

// Limited reports whether the owner has a quota, so that its pins are counted.
func (o Owner) Limited() bool { return o.Name != "" && (o.MaxPins > 0 || o.MaxBytes > 0) }

// identity is the caller of a request. It travels with requests to other members.
type identity struct {
	owner    Owner // has the rights, if hasOwner is set
	hasOwner bool
	actor    *string // appears in events and in the audit log; nil: the owner
	action   *Action
}

// WithOwner returns a context for work on behalf of an owner, on any peer.
func WithOwner(ctx context.Context, o Owner) context.Context {
	return callopts.With(ctx, func(id *identity) { id.owner, id.hasOwner = o, true })
}

// AsOperator returns a context with the operator's unrestricted authority.
func AsOperator(ctx context.Context) context.Context { return WithOwner(ctx, Owner{}) }

// nobody is the Owner.Name for a context without an owner. No account has this ID. Because it is an
// ordinary string, it survives copies of the Owner and requests to other members.
const nobody = "nobody"

// ErrNoOwner refuses work whose context has no owner. It is a bug, and never the fault of a client.
var ErrNoOwner = errors.New("this work acts neither for an account nor for the operator, so it " +
	"was refused; please report this as a bug")

// OwnerOf returns the owner set by WithOwner. The default is nobody, an owner without any rights.
func OwnerOf(ctx context.Context) Owner {
	if id := callopts.Of[identity](ctx); id.hasOwner {
		return id.owner
	}
	return Owner{Name: nobody, Confined: true, Tenant: true}
}

// CheckOwner returns ErrNoOwner if ctx has no owner. Every commit checks this. Functions that read
// for an owner call it first, so that a missing owner causes an error instead of an empty result.
func CheckOwner(ctx context.Context) error {
	if OwnerOf(ctx).Name == nobody {
		return ErrNoOwner
	}
	return nil
}
