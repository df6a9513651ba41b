package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/shared/denylist"
	"github.com/underlay/underlay/peer/shared/keys"
)

// deny keeps the cluster's denylist in sync with the denied versions. The rule of a version that is
// no longer kept stays.
//
// It needs an administrator, because any account can make any CID a version.
func (s *Sites) deny(ctx context.Context, a *attempt) (err error) {
	who := authz.OwnerOf(ctx)
	for i, v := range a.after.Versions {
		denied := denies(a.after, v)
		// The search for an earlier version with the same content decodes CIDs, so it comes last.
		if denied == denies(a.before.Site, v) || slices.IndexFunc(a.after.Versions, sameContent(v)) < i {
			continue
		}
		var more []pinset.Op
		switch {
		case who.Confined:
			return forbidden("only an administrator can deny the content of %s under its CID, or "+
				"allow it again", a.target.Label)
		case denied:
			more, err = denylist.TakeDown(ctx, s.o.State, api.DenyRule{Rule: v.Target(), At: s.now(),
				By: cmp.Or(authz.ActorOf(ctx), authz.ByCluster)})
		default:
			more, err = s.allow(ctx, a.after.IPNS, v)
		}
		if err != nil {
			return err
		}
		a.add(more...)
	}
	return nil
}

// allow removes the rule for a version of a name, unless another name denies the same content.
func (s *Sites) allow(ctx context.Context, id string, v keys.SiteVersion) ([]pinset.Op, error) {
	all, err := s.published.All(ctx)
	if err != nil {
		return nil, fmt.Errorf("check whether another name denies %s: %w", v.Target(), err)
	}
	for _, other := range all {
		if other.ID != id && denies(other.Value, v) {
			return nil, nil
		}
	}
	return denylist.Reinstate(ctx, s.o.State, v.Target())
}

// sameContent selects the versions with the content of v.
func sameContent(v keys.SiteVersion) func(keys.SiteVersion) bool {
	key := denylist.Key(v.Target())
	return func(other keys.SiteVersion) bool { return denylist.Key(other.Target()) == key }
}

// denies reports whether a name has taken down the content of v.
func denies(n keys.Site, v keys.SiteVersion) bool {
	return slices.ContainsFunc(n.Versions,
		func(o keys.SiteVersion) bool { return o.Denied && sameContent(v)(o) })
}
