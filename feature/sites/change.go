package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/shared/keys"
)

// Change makes all changes of a request in one step, and returns the name afterwards. If it adds
// content, it returns when enough peers hold that content.
func (s *Sites) Change(ctx context.Context, address string,
	b api.NameRequest) (api.Name, error) {
	return s.ChangeWith(ctx, address, b, ChangeOptions{})
}

// ErrNotUp is the conflict that ChangeIfUp returns for a name that is no longer published.
var ErrNotUp = conflict(`the name was taken down or removed; "underlay names up" ends a takedown`)

// ChangeIfUp is like Change, but never brings a name back, even with Force. It fails if the name
// has been taken down or removed by the time of the commit.
func (s *Sites) ChangeIfUp(ctx context.Context, address string,
	b api.NameRequest) (api.Name, error) {
	return s.ChangeWith(ctx, address, b, ChangeOptions{onlyIfUp: true})
}

// ChangeWith is Change with options.
func (s *Sites) ChangeWith(ctx context.Context, address string, b api.NameRequest,
	o ChangeOptions) (api.Name, error) {
	r, err := parseRequest(b)
	if err != nil {
		return api.Name{}, err
	}
	c, err := s.begin(ctx, address, r.Cid != "")
	if err != nil {
		return api.Name{}, err
	}
	if err := s.admit(ctx, c.target, r); err != nil {
		return api.Name{}, err
	}
	if err := s.findEditor(ctx, c.target.Site, &r); err != nil {
		return api.Name{}, err
	}
	if err := s.checkCopies(ctx, r); err != nil {
		return api.Name{}, err
	}
	if _, err := r.version(c.target.Site); err != nil { // refuses before content is fetched
		return api.Name{}, err
	}
	if content, err := clusterapi.DecodeCid(r.Cid); err == nil {
		c.newContent = []pins.NewContent{{Cid: content, Previous: c.target.currentCID()}}
	}
	c.request = r.NameRequest
	c.ChangeOptions = o
	var warnings []keys.SiteWarning
	c.edit = func(ctx context.Context, n *keys.Site) (err error) {
		if !c.target.allows(ctx, authz.Change) { // the share may have ended during the upload
			if err := s.checkEditor(ctx, *n); err != nil {
				return err
			}
		}
		warnings, err = s.edit(ctx, n, r)
		return err
	}
	after, err := s.commit(ctx, c)
	if err != nil {
		return api.Name{}, err
	}
	if r.Preview {
		after.Warnings = warnings
	}
	return s.withCopies(ctx, after)
}

// edit applies a request to a name, and returns the warnings about the version that it adds.
func (s *Sites) edit(ctx context.Context, n *keys.Site, r request) ([]keys.SiteWarning, error) {
	if n.Plain && (r.Cid != "" || r.configures()) {
		if err := s.adopt(ctx, n, r.Label); err != nil {
			return nil, err
		}
	}
	if err := r.checkExpectedVersion(*n, s.names()); err != nil {
		return nil, err
	}
	v, err := r.version(*n)
	if err != nil {
		return nil, err
	}
	if r.Return != "" && n.Plain {
		if err := s.checkAvailable(ctx, v); err != nil {
			return nil, err
		}
	}
	if err := r.changeEditors(n); err != nil {
		return nil, err
	}
	warnings := s.inspect(ctx, v)
	if v.Target() != "" && !r.Force {
		endsTakedown := n.Gone != nil && !v.Preview && r.Gone == nil
		if err := checkExposure(n.Label, endsTakedown, warnings); err != nil {
			return nil, httperr.NeedsForce(fmt.Errorf("%w; to publish this version anyway, add --yes "+
				"(in the REST API, the parameter force)", err))
		}
	}
	r.stamp = s.stamp(ctx)
	r.apply(n, v)
	if v.Cid != "" && !v.Preview {
		n.Warnings = warnings
	}
	return warnings, nil
}

// checkExposure refuses a version that would make content public against its owner's wish.
func checkExposure(label string, endsTakedown bool, warnings []keys.SiteWarning) error {
	if endsTakedown {
		return conflict("%s was taken down, and stays down until \"underlay names up\"", label)
	}
	for _, w := range publicWarnings(warnings) {
		if w.Kind == api.WarnUnprotected {
			return conflict("%s", w)
		}
	}
	return nil
}

// Remove deletes a name with its versions and addresses. Its key stays, so that no other account
// can publish behind links that were shared.
func (s *Sites) Remove(ctx context.Context, address string) error {
	c, err := s.begin(ctx, address, false)
	if err != nil {
		return err
	}
	if !c.target.allows(ctx, authz.Change) {
		return s.errOwnerOnly(c.target.Site)
	}
	c.edit = func(_ context.Context, n *keys.Site) error {
		n.Versions = nil
		return nil
	}
	_, err = s.commit(ctx, c)
	return err
}

// Follow commits an IPNS record that one of kubo's commands has made, together with the version
// that it adds. ops store the record. The error is consensus.ErrConflict if one is outdated.
// Like kubo, it does not wait for the content, unless the name releases an earlier version for it.
func (s *Sites) Follow(ctx context.Context, id ipns.Name, to path.Path,
	ops []pinset.Op) error {
	n, err := s.byID(ctx, id)
	if err != nil {
		return err
	}
	c := change{target: n, account: n.Account, record: ops}
	if len(ops) > 1 { // the extra ops make the caller the owner
		c.account = authz.OwnerOf(ctx).Name
	}
	v := versionAt(to)
	stamp := s.stamp(ctx)
	v.At, v.By, v.Person = stamp.At, stamp.By, stamp.Person
	if content, err := clusterapi.DecodeCid(v.Cid); err == nil && s.releasesContent(n.Site, v) {
		c.newContent = []pins.NewContent{{Cid: content, Previous: n.currentCID()}}
	}
	c.edit = func(ctx context.Context, n *keys.Site) error {
		if to.String() == n.Target() {
			return nil
		}
		var warnings []keys.SiteWarning
		if !n.Plain {
			warnings = s.inspect(ctx, v)
		}
		if err := checkExposure(n.Label, n.Gone != nil, warnings); err != nil {
			return err
		}
		addVersion(n, v)
		n.Warnings = warnings
		return nil
	}
	_, err = s.commit(ctx, c)
	return err
}

// releasesContent reports whether a new version makes a name stop pinning an earlier one.
func (s *Sites) releasesContent(n keys.Site, v keys.SiteVersion) bool {
	after := clone(n)
	addVersion(&after, v)
	trim(&after, s.now())
	kept := contentOf(after)
	for c := range contentOf(n) {
		if !kept[c] {
			return true
		}
	}
	return false
}

// begin finds the name for a change, and checks that the owner of ctx may change its content.
func (s *Sites) begin(ctx context.Context, address string, create bool) (change, error) {
	n, err := s.find(ctx, address)
	if err != nil {
		return change{}, err
	}
	newKey := create && !n.exists() && n.key.Private == nil
	if newKey {
		if err := checkLabel(address); err != nil {
			return change{}, err
		}
		n.key, err = keys.Generate(address)
		if err != nil {
			return change{}, err
		}
		n.Label = address
		n.Account = authz.OwnerOf(ctx).Name
	}
	switch {
	case !create && !(n.exists() && n.allows(ctx, authz.See)):
		return change{}, notFound(address)
	case !n.allows(ctx, authz.See):
		return change{}, otherAccountError{errTaken(address)}
	case !n.allows(ctx, authz.Change):
		if err := s.checkEditor(ctx, n.Site); err != nil {
			return change{}, err
		}
	}
	if err := s.o.Keys.CheckSelf(ctx, n.key); err != nil {
		return change{}, err
	}
	return change{target: n, account: n.Account, newKey: newKey}, nil
}

// admit refuses a request before its content is fetched. It checks the rights for the name's
// settings; begin has checked the right to change its content.
func (s *Sites) admit(ctx context.Context, n name, r request) error {
	who := authz.OwnerOf(ctx)
	switch {
	case who.Publishes != "" && (r.NeedsOwner() || r.SPA != nil && r.Cid == ""):
		return forbidden("this token may only publish versions of %s", who.Publishes)
	case r.NeedsOwner() && !n.allows(ctx, authz.Change):
		return s.errOwnerOnly(n.Site)
	case who.Tenant && r.Account != "":
		return forbidden("only an administrator can hand a name over to another tenant")
	}
	if err := r.checkExpectedVersion(n.Site, s.names()); err != nil || r.Hosts == nil {
		return err
	}
	for _, host := range *r.Hosts {
		if slices.Contains(n.Hosts, host) {
			continue
		}
		err := s.o.Domains.Admit(ctx, host, n.IPNS)
		if httperr.Status(err) != 0 {
			return err
		}
		if err != nil {
			return conflict("%s", err)
		}
	}
	return nil
}

// adopt gives a plain name a readable address, and lets it pin its versions. It forgets earlier
// versions whose content is gone.
func (s *Sites) adopt(ctx context.Context, n *keys.Site, wanted string) error {
	n.Plain = false
	n.Label = cmp.Or(wanted, n.Label)
	if n.Label == n.IPNS {
		n.Label = parse.Label(fmt.Sprintf("%.50s %s", parse.Label(n.Title), n.IPNS[len(n.IPNS)-6:]))
	}
	var kept []keys.SiteVersion
	for _, v := range n.Versions {
		pinned, err := s.isPinned(ctx, v)
		if err != nil {
			return fmt.Errorf("look up the pin of version %s: %w", v.Cid, err)
		}
		if pinned || v == n.Current() {
			kept = append(kept, v)
		}
	}
	n.Versions = kept
	return nil
}
