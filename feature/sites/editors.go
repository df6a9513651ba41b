package sites

import (
	"context"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/peer/shared/keys"
)

// This file shares a name with editors: accounts that may change its content, and nothing else.

// editorsOf returns the accounts that may edit a name besides its owner. Tenants share nothing.
func (s *Sites) editorsOf(ctx context.Context, n keys.Site) (editors []string) {
	if authz.OwnerOf(ctx).Tenant {
		return nil
	}
	for _, e := range n.Editors {
		tenure, err := accounts.IncarnationOf(ctx, s.o.State, e.Account)
		if err != nil { // the owner must still be able to use the name
			s.o.Logger.Error("an editor's account is unreadable", "name", n.Label, "error", err)
		} else if tenure == e.Tenure && e.Account != n.Account {
			editors = append(editors, e.Account)
		}
	}
	return editors
}

// checkEditor returns an error unless the owner of ctx is an editor who can change a name now.
func (s *Sites) checkEditor(ctx context.Context, n keys.Site) error {
	owner := s.names().Of(n.Account)
	switch {
	case len(n.Versions) == 0:
		return forbidden("%s is reserved for %s; choose another name", n.Label, owner)
	case !slices.Contains(s.editorsOf(ctx, n), authz.OwnerOf(ctx).Name):
		return forbidden("%s belongs to %s; choose another name, or ask %[2]s to share it with you",
			n.Label, owner)
	case n.Gone != nil: // a new version would bring it back
		return forbidden("%s was taken down; ask %s to bring it back", n.Label, owner)
	}
	return nil
}

// errOwnerOnly is the error for an editor's request that needs the owner.
func (s *Sites) errOwnerOnly(n keys.Site) error {
	return forbidden("editors may change only the content of %s; ask its owner, %s", n.Label,
		s.names().Of(n.Account))
}

// findEditor replaces the account in Share or Unshare by its ID.
func (s *Sites) findEditor(ctx context.Context, n keys.Site, r *request) error {
	switch {
	case r.Share == "" && r.Unshare == "":
		return nil
	case authz.OwnerOf(ctx).Tenant: // before any lookup, which would reveal other accounts
		return forbidden("tenants cannot share names; an administrator can create a token with the "+
			"scope publish:%s", n.Label)
	case r.Share != "":
		return s.findNewEditor(ctx, n, r)
	case slices.ContainsFunc(n.Editors, isAccount(r.Unshare)):
		return nil
	}
	editor, err := s.o.Account(ctx, s.o.State, r.Unshare)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(n.Editors, isAccount(editor.Name)) {
		return invalid("%s is not shared with %s", n.Label, r.Unshare)
	}
	r.Unshare = editor.Name
	return nil
}

// findNewEditor replaces the account in r.Share by its ID, if the name may be shared with it.
func (s *Sites) findNewEditor(ctx context.Context, n keys.Site, r *request) error {
	tenants, err := accounts.HasTenants(ctx, s.o.State)
	if err != nil {
		return err
	}
	if tenants {
		return conflict("cannot share %s, because the accounts are tenants; create a token with the "+
			"scope publish:%[1]s instead", n.Label)
	}
	editor, err := s.o.Account(ctx, s.o.State, r.Share)
	if err != nil {
		return err
	}
	if editor.Name == "" {
		return invalid("cannot share %s with %s; choose another account", n.Label, api.OperatorName)
	}
	r.Share = editor.Name
	r.tenure, err = accounts.IncarnationOf(ctx, s.o.State, editor.Name)
	return err
}

// changeEditors applies Share and Unshare. An editor who becomes the owner leaves the list.
func (r request) changeEditors(n *keys.Site) error {
	if r.Share != "" && r.Share == n.Account {
		return invalid("that account owns %s, and needs no share", n.Label)
	}
	added := keys.SiteEditor{Account: r.Share, Tenure: r.tenure}
	n.Editors = slices.DeleteFunc(n.Editors, func(e keys.SiteEditor) bool {
		return e.Account == r.Unshare || e.Account == n.Account || e.Account == r.Share && e != added
	})
	switch {
	case r.Share == "", slices.Contains(n.Editors, added):
	case len(n.Editors) >= maxEditors:
		return conflict("%s has %d editors, which is the limit; remove one first", n.Label, maxEditors)
	default:
		n.Editors = append(n.Editors, added)
	}
	return nil
}

func isAccount(id string) func(keys.SiteEditor) bool {
	return func(e keys.SiteEditor) bool { return e.Account == id }
}

// dropRevokedEditors removes the saved editors that the current name no longer has, so that a
// restore undoes no revocation. It reports whether that is a change.
func dropRevokedEditors(saved *keys.Site, now keys.Site) (changed bool) {
	had := len(saved.Editors)
	saved.Editors = slices.DeleteFunc(saved.Editors, func(e keys.SiteEditor) bool {
		return len(now.Versions) > 0 && !slices.Contains(now.Editors, e)
	})
	return len(saved.Editors) < had
}
