package accounts

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/restore"
)

// This file implements restore.Accounts.

// Restoring implements restore.Keeper. A restore adds accounts and credentials, but never replaces
// or removes one. It commits them together, so that an interruption leaves all or none.
func (g *Guard) Restoring(ctx context.Context, from restore.Source) (restore.Rules, error) {
	if !from.Only.IsZero() {
		return restore.Rules{}, nil
	}
	here, err := g.registry.values.Values(ctx, prefix)
	if err != nil {
		return restore.Rules{}, fmt.Errorf("read the credentials of the cluster: %w", err)
	}
	return restore.Rules{Spaces: []string{space.Access}, Atomic: true,
		Decide: restoreRule(here, from.Force),
		// An empty change waits until all members use the restored credentials.
		Finish: func(ctx context.Context) error {
			return g.registry.change(ctx, func(*edit) error { return nil })
		}}, nil
}

// restoreRule returns the restore rule for a cluster whose current values are in here. The rule
// skips saved credentials that may have been revoked since the backup: those of accounts that the
// cluster still has. With force it skips all saved credentials, unless the cluster has none.
func restoreRule(here []pinset.Value, force bool) func(context.Context, *restore.Change) error {
	closed := force &&
		slices.ContainsFunc(here, func(v pinset.Value) bool { return isCredential(v.Key) })
	known := make(map[string]bool) // existing accounts with a random, unique ID
	for _, v := range here {
		id, isAccount := strings.CutPrefix(v.Key, accountKeys)
		if isAccount && (strings.HasPrefix(id, newAccount) || strings.HasPrefix(id, KindToken+" ")) {
			known[id] = true
		}
	}
	return func(_ context.Context, c *restore.Change) error {
		switch {
		case c.Key == changeKey && c.Saved.Exists:
		case c.Current.Exists:
			c.Stay()
			if isCredential(c.Key) && !c.Saved.Exists {
				c.Kept("credentials", summarize(c.Key, c.Current.Data).Name)
			}
		case isCredential(c.Key):
			if saved := summarize(c.Key, c.Saved.Data); closed || known[saved.Account] {
				c.Stay()
				c.Kept("revocations of credentials", saved.Name)
			}
		}
		return nil
	}
}

func isCredential(key string) bool {
	return slices.ContainsFunc([]string{tokenKeys, userKeys, personKeys, s3Keys},
		func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// credentialSummary has the fields that all formats of a credential share.
type credentialSummary struct {
	Name    string `json:"name"`
	Account string `json:"account"`
}

// summarize reads a credential of any format.
func summarize(key string, data []byte) credentialSummary {
	s, _ := records.JSON[credentialSummary](0).Decode(data) // an unreadable one grants nothing
	if s.Account == "" {
		s.Account = (&credential{key: key}).String()
	}
	return s
}

// Administrator returns the kind and the name of the administrator in a saved value, or "" if the
// value has none.
func (*Guard) Administrator(key string, data []byte) string {
	if !isCredential(key) {
		return ""
	}
	c, err := decodeCredential(key, data)
	if c.key = key; err != nil || !c.administers(time.Now()) {
		return "" // an unreadable one grants nothing
	}
	kind, id := c.kindAndID()
	if c.isToken() { // names need not be unique
		return fmt.Sprintf("%s %q (%s)", kind, c.Name, id)
	}
	return fmt.Sprintf("%s %q", kind, c.Name)
}

// HasQuota reports whether the account with an ID has a quota. A removed account has none.
func (g *Guard) HasQuota(ctx context.Context, id string) (bool, error) {
	if _, err := g.registry.refresh(ctx); err != nil {
		return false, err
	}
	return g.Owner(id).Limited(), nil
}
