package denylist

import (
	"context"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/shared/cdn"
)

// takedownReason is the reason recorded in the rules that published names create and remove.
const takedownReason = "taken down with a published name"

// TakeDown returns the operations that deny a version of a name. There are none if it is already
// denied, or cannot be denied (like the empty folder).
func TakeDown(ctx context.Context, s records.State, r api.DenyRule) ([]pinset.Op, error) {
	r.Reason = takedownReason
	r, err := check(r)
	if err != nil {
		return nil, nil
	}
	old, err := ruleTable(s).Get(ctx, idOf(r.Rule))
	if err != nil {
		return nil, err
	}
	if old.Revision != 0 {
		return nil, nil
	}
	return addOps(ctx, s, r)
}

// Reinstate returns the operations that undo TakeDown. An administrator's own rule stays.
func Reinstate(ctx context.Context, s records.State, rule string) ([]pinset.Op, error) {
	rules := ruleTable(s)
	old, err := rules.Get(ctx, idOf(rule))
	if err != nil || old.Value.Reason != takedownReason {
		return nil, err
	}
	return []pinset.Op{rules.Delete(old), cdn.QueueRemoval(old.ID, old.Value.Rule)}, nil
}

// Key returns the same text for all forms of a content path.
func Key(path string) string { return idOf(path) }
