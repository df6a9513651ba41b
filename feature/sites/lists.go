package sites

import (
	"context"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
)

// This file serves published lists. They are names with a further record, which a later feature
// keeps.

// Lists take part in the hand-over of names.
type Lists interface {
	// BeforeHandOver is called before the names and pins of an account go to another account.
	BeforeHandOver(ctx context.Context, from, to string) error
}

// UseLists must be called before the first request.
func (s *Sites) UseLists(lists Lists) { s.lists = lists }

// ChangeOptions are the options of ChangeWith.
type ChangeOptions struct {
	// ExtraOps returns operations to commit with the change, or refuses it. It runs again after a
	// conflict. before has no versions if the name is new.
	ExtraOps func(ctx context.Context, before, after api.Name) ([]pinset.Op, error)
	// NoHistory keeps a frequent change out of the history, whose length all names share.
	NoHistory bool

	onlyIfUp bool // refuses the change if the name has been taken down or removed
}

func (s *Sites) addExtraOps(ctx context.Context, a *attempt) error {
	if a.ExtraOps == nil {
		return nil
	}
	ops, err := a.ExtraOps(ctx, s.publicName(a.before.Site), s.publicName(a.after))
	a.add(ops...)
	return err
}
