package console

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/access"
)

// This file decides which changes of names and files a page offers, and explains why it does not
// offer the others.

// missingScopesNotice is the notice for users whose scopes allow no changes to names or files.
const missingScopesNotice = "Your account is not allowed to make changes here. " +
	"An administrator can allow it."

func mayPublish(c *call) bool { return c.can(namesRoot, access.Add|access.Pin) }

// isClosed reports whether a name has the shared key self, and the user may not change it.
func isClosed(c *call, n api.Name) bool {
	return authz.OwnerOf(c.ctx).NoFiles && c.sites.CheckSelf(c.ctx, n.IPNS) != nil
}

// mayManage reports whether the user may make all changes to a name.
func mayManage(c *call, n api.Name) bool {
	return mayPublish(c) && authz.OwnerOf(c.ctx).May(authz.Change, authz.KindKey, n.Account) &&
		!isClosed(c, n)
}

// owns reports whether a name belongs to the user's own account.
func owns(c *call, n api.Name) bool { return n.Account == authz.OwnerOf(c.ctx).Name }

// mayEdit reports whether the user may change the content of a name now.
func mayEdit(c *call, n api.Name) bool {
	isEditor := mayPublish(c) && slices.Contains(n.Editors, authz.OwnerOf(c.ctx).Name)
	return n.Gone == nil && (isEditor && !isClosed(c, n) || mayManage(c, n))
}

// mayUndo reports whether the user may revert the latest change of a name.
func (nh nameHistory) mayUndo(c *call, did api.NameChange) bool {
	switch {
	case did.Undo == nil || !mayPublish(c):
		return false
	case mayManage(c, api.Name{IPNS: did.IPNS, Account: did.Account}):
		return true
	case did.Undo.NeedsOwner():
		return false
	}
	// A stale read is enough: reading the history has just brought this peer up to date.
	n, err := nh.sites.Get(consensus.WithStale(c.ctx), did.IPNS)
	return err == nil && mayEdit(c, n)
}

// explainLimits returns a text that says why the user cannot make some changes at a path, and whom
// to ask. It is empty if the user may make all changes.
func explainLimits(c *call, t fileTree, p string) string {
	n := t.name
	switch {
	case n == nil && t.Base != filesRoot:
		return "The files in a pin cannot be changed. A published folder can."
	case n == nil && mayChangeFiles(c), n != nil && mayManage(c, *n):
		return ""
	case mayPublish(c) && (n == nil || isClosed(c, *n)):
		return "This token may not change what all accounts share; " + authz.FilesAdvice + "."
	case n != nil && !mayPublish(c) && slices.Contains(n.Editors, authz.OwnerOf(c.ctx).Name):
		return "This is shared with you, but your account is not allowed to make changes. An " +
			"administrator can allow it."
	case n == nil || !mayPublish(c):
		return missingScopesNotice
	}
	owner, contact := c.Who(n.Account), contactFor(c, n.Account)
	switch {
	case n.Gone != nil:
		return fmt.Sprintf("This belongs to %s. Ask %s to bring it back.", owner, contact)
	case mayEdit(c, *n) && p != "/":
		return ""
	case mayEdit(c, *n):
		return fmt.Sprintf("This is shared with you, so you can change its content. Ask %s to rename "+
			"it, give it a domain or take it down.", contact)
	}
	return fmt.Sprintf("You cannot change this, because it belongs to %s. Ask %s to share it with "+
		"you.", owner, contact)
}

func mayChangeFiles(c *call) bool {
	return c.can(filesRoot+"/folder", access.Add|access.Pin) && authz.OwnerOf(c.ctx).MayChangeFiles()
}

// contactFor says whom to ask about an account's resources. It always includes an administrator,
// because the account may belong to a program.
func contactFor(c *call, account string) string {
	if account == "" {
		return "an administrator"
	}
	return c.Who(account) + " or an administrator"
}

// sharingData has the choices in the forms that share a name and hand it over.
type sharingData struct {
	PossibleEditors []option
	PossibleOwners  []option
	ReadOnlyEditors []string // the name's editors whose credentials cannot publish
	Tenants         bool     // the cluster is in tenant mode, so names cannot be shared
	Fault           string   // the error of listing the accounts, if any
}

// sharingOf returns the accounts that a name can be shared with, or handed over to.
func (pg *treePages) sharingOf(c *call, n api.Name) (d sharingData) {
	all, err := c.AccountChoices()
	if err != nil { // show the error in the sharing section, so that the rest of the page still works
		return sharingData{Fault: "cannot list the accounts: " + err.Error()}
	}
	for _, a := range all {
		if a.Value == n.Account || a.Value == api.OperatorID && n.Account == "" {
			continue
		}
		d.PossibleOwners = append(d.PossibleOwners, a)
		if a.Value != api.OperatorID && !slices.Contains(n.Editors, a.Value) {
			if pg.cannotPublish(a.Value) {
				a.Title += " (may not make changes)"
			}
			d.PossibleEditors = append(d.PossibleEditors, a)
		}
	}
	for _, editor := range n.Editors {
		if pg.cannotPublish(editor) {
			d.ReadOnlyEditors = append(d.ReadOnlyEditors, editor)
		}
	}
	// Names cannot be shared in tenant mode. Look that mode up only for administrators, because
	// tenants cannot open this page. Skip the lookup without a leader, when sharing fails anyway.
	if c.can(adminRoot, access.Admin) && !consensus.IsStale(c.ctx) {
		var tenants api.Tenants
		d.Tenants = c.callAPI(http.MethodGet, tenantsRoute, nil, &tenants) == nil && tenants.On
	}
	return d
}
