package sites

import (
	"cmp"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/shared/keys"
)

// This file applies a valid request to a name.

// configures reports whether the request changes a name's label, title or settings, or adds an
// editor.
func (r request) configures() bool {
	return r.Label != "" || r.Title != "" || r.Hosts != nil || r.Keep != nil || r.KeepFor != nil ||
		r.Copies != nil || r.SPA != nil || r.Share != ""
}

// checkExpectedVersion refuses a request that expects another current version.
func (r request) checkExpectedVersion(n keys.Site, names api.AccountNames) error {
	current := n.Current()
	if r.Over != "" && !sameCID(r.Over, cmp.Or(current.Cid, current.Path, api.OverNothing)) {
		return errChanged(n, names)
	}
	return nil
}

// version returns the version that the request adds to a name, or the zero version. It fails if the
// request does not fit the name's versions.
func (r request) version(n keys.Site) (keys.SiteVersion, error) {
	if slices.ContainsFunc(n.Versions, r.takesLabelOf) {
		return keys.SiteVersion{}, errTaken(r.Label)
	}
	if r.Preview && n.Current().Target() != "" && r.changesSettings(n) {
		return keys.SiteVersion{}, invalid("preview: it cannot change the settings of %s, which apply "+
			"to the current version too; change them in a request of their own", n.Label)
	}
	if r.Return == "" {
		return keys.SiteVersion{Cid: r.Cid, File: r.File, Preview: r.Preview, SPA: r.PreviewSPA,
			Project: r.Project}, nil
	}
	old, err := r.rollbackVersion(n)
	if err != nil {
		return keys.SiteVersion{}, err
	}
	return keys.SiteVersion{Cid: old.Cid, Path: old.Path, File: old.File, SPA: old.SPA,
		Project: old.Project}, nil
}

// changesSettings reports whether the request does more to a name than add a version. It may repeat
// the name's title and SPA, as a build script does.
func (r request) changesSettings(n keys.Site) bool {
	if r.Title == cmp.Or(n.Title, n.Label) {
		r.Title = ""
	}
	return r.NeedsOwner() || r.SPA != nil && *r.SPA != n.SPA
}

// takesLabelOf reports whether the request gives the name the label of a preview.
func (r request) takesLabelOf(v keys.SiteVersion) bool { return v.Preview && v.Label == r.Label }

// rollbackVersion returns the kept version that Return names.
func (r request) rollbackVersion(n keys.Site) (keys.SiteVersion, error) {
	if r.Return == api.ReturnPrevious {
		v, ok := previousVersion(n)
		if !ok {
			return v, invalid("%s has no earlier version; \"underlay names history --versions\" lists them",
				n.Label)
		}
		return v, nil
	}
	v, ok := findVersion(n, r.Return)
	if !ok {
		return v, invalid("%s has no such version; \"underlay names history --versions\" lists them",
			n.Label)
	}
	return v, nil
}

// apply makes the request's changes. v is the new version that r.version returned.
func (r request) apply(n *keys.Site, v keys.SiteVersion) {
	if r.Return == api.ReturnPrevious {
		n.Versions[slices.Index(n.Versions, n.Current())].Undone = true
	}
	v.At, v.By, v.Person = r.stamp.At, r.stamp.By, r.stamp.Person
	switch {
	case v.Preview:
		addPreview(n, v)
	case v.Target() != "":
		n.SPA, v.SPA = n.SPA || v.SPA, false // a preview goes live as it was shown
		addVersion(n, v)
	}
	r.configure(n)
	switch {
	case r.Gone == nil:
	case *r.Gone:
		r.takeDown(n)
	default:
		r.reinstate(n)
	}
}

// configure changes the label, title, hosts and retention.
func (r request) configure(n *keys.Site) {
	if r.Label != "" && r.Label != n.Label {
		n.Former = slices.DeleteFunc(n.Former, func(former string) bool { return former == r.Label })
		n.Former = append(n.Former, n.Label)
		n.Label = r.Label
	}
	n.Title = cmp.Or(r.Title, n.Title)
	if n.Title == n.Label {
		n.Title = ""
	}
	if r.Hosts != nil {
		n.Hosts = *r.Hosts
	}
	if r.SPA != nil {
		n.SPA = *r.SPA
	}
	if r.Keep != nil {
		n.Keep = *r.Keep
	}
	if r.KeepFor != nil {
		n.KeepFor = r.keepFor
	}
}

// takeDown takes a name down, and denies its versions if the request asks for that.
func (r request) takeDown(n *keys.Site) {
	if n.Gone == nil {
		n.Gone = &keys.SiteTakedown{At: r.stamp.At, By: r.stamp.By}
	}
	for i, v := range n.Versions {
		if r.Content && v.Cid != "" {
			n.Versions[i].Denied = true
		}
	}
}

// reinstate ends a takedown, and allows all versions again.
func (r request) reinstate(n *keys.Site) {
	endTakedown(n, r.stamp.At)
	for i := range n.Versions {
		n.Versions[i].Denied = false
	}
}
