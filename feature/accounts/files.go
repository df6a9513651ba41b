package accounts

import (
	"context"
	"fmt"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/proxy/access"
)

// This file has a token's option files: the right to change the shared tree of `ipfs files`, and to
// publish under the shared key self.

// lacksFiles reports whether the restriction NoFiles is in effect.
func (c *credential) lacksFiles() bool { return c.NoFiles && c.Account != authz.ByCluster }

// applyFiles applies the option files of a request. The scopes must be set first.
func (c *credential) applyFiles(w api.GrantRequest) error {
	switch {
	case w.Files == nil:
	case !c.isToken():
		return invalid("files: only a token has this option")
	case *w.Files && !c.Scopes.Allows(access.Add|access.Pin) && c.Publishes == "":
		return invalid("files: needs the scopes add and pin")
	default:
		c.NoFiles = !*w.Files
	}
	return nil
}

// checkWithdrawal refuses a request with files=false that would not take effect on every peer. The
// request replaces old, which is nil for a new credential, with next.
func (g *Guard) checkWithdrawal(ctx context.Context, old, next *credential,
	w api.GrantRequest) error {
	switch {
	case w.Files == nil || *w.Files:
	case next.Account == authz.ByCluster:
		return invalid("files: a token of the operator always has this right; give it another account")
	case old != nil && !capability.Finished(ctx, g.registry.values, capability.Release09):
		return refuse(http.StatusConflict, "files: peers of the previous release would ignore the "+
			"restriction; run \"underlay upgrade finish\" first")
	}
	return nil
}

// describeFiles describes the option files of a request for the audit log. The text is empty or
// begins with a comma.
func describeFiles(w api.GrantRequest) string {
	if w.Files == nil {
		return ""
	}
	return fmt.Sprint(", shared files: ", *w.Files)
}
