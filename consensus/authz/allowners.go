package authz

import (
	"context"
	"errors"

	"github.com/underlay/underlay/internal/callopts"
)

// ErrNeedsAllOwners refuses an administrator's removal of claims that belong to other accounts.
var ErrNeedsAllOwners = errors.New(`to remove the claims of other accounts, use "underlay pin rm ` +
	`--all-owners", or the parameter all-owners=true`)

// removalOptions travel in a context, because kubo passes nothing else to its pinner.
type removalOptions struct{ allOwners bool }

// WithAllOwners returns a context whose removals include the claims of other accounts, as far as
// its owner may change them.
func WithAllOwners(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *removalOptions) { o.allOwners = true })
}

// ForAllOwners reports whether ctx comes from WithAllOwners.
func ForAllOwners(ctx context.Context) bool { return callopts.Of[removalOptions](ctx).allOwners }

// Removes reports whether a removal by the owner of ctx includes a claim of an account. Without
// WithAllOwners, an administrator removes only the claims of its own account.
func Removes(ctx context.Context, account string) bool {
	who := OwnerOf(ctx)
	who.Confined = who.Confined || !ForAllOwners(ctx)
	return who.May(Change, KindClaim, account)
}
