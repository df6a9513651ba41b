package sites

import (
	"context"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/peer/shared/keys"
)

// This file keeps a name's own number of copies. It is stored in the cluster's policy under the
// IPNS name, so it stays through a rename and a hand-over.

// checkCopies refuses a number of copies that the cluster cannot provide.
func (s *Sites) checkCopies(ctx context.Context, r request) error {
	if r.Copies == nil || *r.Copies == (api.CopyRange{}) {
		return nil
	}
	return s.o.CheckCopies(ctx, replication.Copies(*r.Copies))
}

// storeCopies stores the requested number of copies, or deletes it along with the name.
func (s *Sites) storeCopies(ctx context.Context, a *attempt) error {
	switch {
	case len(a.after.Versions) == 0:
	case a.request.Copies != nil:
		a.copies = replication.Copies(*a.request.Copies)
	default:
		return nil
	}
	ops, err := s.o.Pins.Policy.SetOwnCopies(ctx, authz.ForName+a.after.IPNS, a.copies)
	if err != nil {
		return err
	}
	a.copiesChanged = len(ops) > 0
	a.add(ops...)
	return nil
}

// withCopies converts a name to the API type, with its own number of copies, and its editors.
func (s *Sites) withCopies(ctx context.Context, n keys.Site) (api.Name, error) {
	copies, err := s.o.Pins.Policy.OwnCopies(consensus.WithStale(ctx), authz.ForName+n.IPNS)
	if err != nil {
		return api.Name{}, err
	}
	public := s.publicName(n)
	public.Copies = copies.ToAPI()
	public.Editors = s.editorsOf(ctx, n)
	return public, nil
}
