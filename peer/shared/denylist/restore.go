package denylist

import (
	"context"
	"strings"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/restore"
)

// RuleProvider implements restore.RuleProvider. A restore adds rules, and neither removes nor
// replaces one.
type RuleProvider struct{}

// RestoreRules implements restore.RuleProvider. Pending purges stay too.
func (RuleProvider) RestoreRules(context.Context, restore.Source) (restore.Rules, error) {
	decide := func(_ context.Context, c *restore.Change) error {
		if c.Current.Exists {
			c.KeepCurrent()
		}
		if !c.Saved.Exists && strings.HasPrefix(c.Key, rulePrefix) {
			r, _ := ruleTable(nil).Codec.Decode(c.Current.Data) // an unreadable rule has no name
			c.NoteKept("denials", r.Rule)
		}
		return nil
	}
	return restore.Rules{Spaces: []string{space.Deny}, Decide: decide}, nil
}
