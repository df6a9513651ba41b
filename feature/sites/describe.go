package sites

import (
	"cmp"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/shared/keys"
)

// describe returns the history entry for the main effect of an attempt. Did is empty if the attempt
// has none; the expiry of old versions does not count. The entry has an undo only if that request
// restores the earlier state.
func (a *attempt) describe() historyEntry {
	was, is := a.before.Site, a.after
	e := historyEntry{Title: is.DisplayName(), IPNS: is.IPNS, Account: is.Account}
	switch {
	case len(is.Versions) == 0:
		e.Did = api.DidRemove
	case is.Gone != nil && was.Gone == nil:
		e.Did = api.DidTakeDown
		e.Undo = &undo{Gone: new(false)}
	case is.Gone != nil && a.request.Content:
		e.Did = api.DidTakeDown // allowing the content again would also bring the name back
	case a.request.Preview:
		e.Did = api.DidPreview
		e.Cid = a.request.Cid
	case was.Current().Target() != is.Current().Target():
		a.describeVersion(&e)
	case was.Gone != nil && is.Gone == nil:
		e.Did = api.DidRestore
		e.Undo = &undo{Gone: new(true), Content: was.Current().Denied}
	case a.request.Gone != nil && hasDenied(was) && !hasDenied(is):
		e.Did = api.DidRestore // denying the content again would also take the name down
	default:
		a.describeSettings(&e)
	}
	if e.Undo != nil && was.SPA != is.SPA {
		e.Undo.SPA = new(was.SPA)
	}
	return e
}

func hasDenied(n keys.Site) bool {
	return slices.ContainsFunc(n.Versions, func(v keys.SiteVersion) bool { return v.Denied })
}

// describeVersion describes an attempt that has changed the current version.
func (a *attempt) describeVersion(e *historyEntry) {
	was, is := a.before.Site, a.after
	from, to := was.Current(), is.Current()
	e.Cid = to.Cid
	over := cmp.Or(to.Cid, to.Path)
	if from.Target() == "" || was.Gone != nil {
		e.Did = api.DidPublish
		e.Undo = &undo{Gone: new(true), IfCurrent: over}
		return
	}
	wasPreview := slices.ContainsFunc(was.Versions, func(v keys.SiteVersion) bool {
		return v.Preview && v.Cid == to.Cid
	})
	e.Did = api.DidReplace
	if a.request.Return != "" && !wasPreview {
		e.Did = api.DidReturn
	}
	isKept := slices.ContainsFunc(is.Versions, func(v keys.SiteVersion) bool {
		return v.Target() == from.Target()
	})
	if isKept {
		e.Undo = &undo{Return: cmp.Or(from.Path, from.Cid), IfCurrent: over}
	}
}

// describeSettings describes an attempt that shows visitors the same content as before.
func (a *attempt) describeSettings(e *historyEntry) {
	was, is := a.before.Site, a.after
	switch {
	case was.Account != is.Account:
		e.Did = api.DidHandOver
		e.Undo = &undo{Account: cmp.Or(was.Account, authz.ByCluster)}
		if slices.ContainsFunc(was.Editors, isAccount(is.Account)) {
			e.Undo.Share = is.Account
		}
	case a.request.Share != "" && !slices.Equal(was.Editors, is.Editors):
		e.Did, e.Editor = api.DidShare, a.request.Share
		e.Undo = &undo{Unshare: e.Editor}
	case a.request.Unshare != "" && !slices.Equal(was.Editors, is.Editors):
		e.Did, e.Editor = api.DidUnshare, a.request.Unshare
		e.Undo = &undo{Share: e.Editor}
	case a.request.Label != "" && was.Label != is.Label, was.Title != is.Title:
		e.Did = api.DidRename
		e.Was = was.DisplayName()
		e.Undo = &undo{Title: was.DisplayName()}
		if !was.Plain {
			e.Undo.Label = was.Label
		}
	case !slices.Equal(was.Hosts, is.Hosts):
		e.Did = api.DidSet
		e.Undo = &undo{Hosts: new(append([]string{}, was.Hosts...))} // null would change nothing
	case was.Keep != is.Keep, was.KeepFor != is.KeepFor:
		e.Did = api.DidSet // expired versions cannot be restored
	case a.copiesChanged:
		e.Did = api.DidSet
	case was.SPA != is.SPA:
		e.Did = api.DidSet
		e.Undo = new(undo) // describe adds SPA
	}
}
