package accounts

import (
	"bytes"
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

// RestoreRules implements restore.RuleProvider. A restore adds accounts and credentials, but never
// replaces or removes one. It commits them together, so that an interruption leaves all or none.
func (g *Guard) RestoreRules(ctx context.Context, from restore.Source) (restore.Rules, error) {
	if !from.Only.IsZero() {
		return restore.Rules{}, nil
	}
	here, err := g.registry.values.Values(ctx, prefix)
	if err != nil {
		return restore.Rules{}, fmt.Errorf("read the credentials of the cluster: %w", err)
	}
	return restore.Rules{Spaces: []string{space.Access}, Atomic: true,
		Decide: restoreRule(here, from.Force),
		// Commit an empty edit, because that returns only once no member trusts its old credentials.
		Finish: func(ctx context.Context) error {
			return g.registry.change(ctx, func(*edit) error { return nil })
		}}, nil
}

// restoreRule returns the function that decides whether to restore each saved value. A saved
// credential is skipped if its account has a random ID and still exists, because the credential may
// have been revoked since the backup. A forced restore skips all saved credentials if the cluster
// has any credential.
func restoreRule(here []pinset.Value, force bool) func(context.Context, *restore.Change) error {
	closed := force &&
		slices.ContainsFunc(here, func(v pinset.Value) bool { return isCredential(v.Key) })
	known := make(map[string]bool) // the cluster's accounts whose IDs are random, and thus unique
	for _, v := range here {
		id, isAccount := strings.CutPrefix(v.Key, accountKeys)
		if isAccount &&
			(strings.HasPrefix(id, randomAccountPrefix) || strings.HasPrefix(id, KindToken+" ")) {
			known[id] = true
		}
	}
	return func(_ context.Context, c *restore.Change) error {
		switch {
		case c.Key == changeKey && c.Saved.Exists:
		case strings.HasPrefix(c.Key, gatewayKeys):
			restoreGatewayKey(c, closed)
		case c.Current.Exists:
			c.KeepCurrent()
			if isCredential(c.Key) && !c.Saved.Exists {
				c.NoteKept("credentials", summarize(c.Key, c.Current.Data).Name)
			}
		case isCredential(c.Key):
			if saved := summarize(c.Key, c.Saved.Data); closed || known[saved.Account] {
				c.KeepCurrent()
				c.NoteKept("revocations of credentials", saved.Name)
			}
		}
		return nil
	}
}

// restoreGatewayKey keeps the cluster's record of a gateway key, even if the key is revoked. If
// closed is set, it adds no saved key either.
func restoreGatewayKey(c *restore.Change, closed bool) {
	if !c.Current.Exists && !closed {
		return
	}
	c.KeepCurrent()
	// A missing or unreadable record decodes to a key that is not valid.
	current, _ := records.JSON[gatewayKey](version).Decode(c.Current.Data)
	saved, _ := records.JSON[gatewayKey](version).Decode(c.Saved.Data)
	switch name := strings.TrimPrefix(c.Key, gatewayKeys); {
	case bytes.Equal(current.Hash, saved.Hash):
	case current.valid():
		c.NoteKept("gateway keys", name)
	default:
		c.NoteKept("revocations of gateway keys", name)
	}
}

// isCredential reports whether a record is a credential that acts for an account.
func isCredential(key string) bool {
	return !strings.HasPrefix(key, gatewayKeys) &&
		slices.ContainsFunc([]string{tokenKeys, userKeys, personKeys, s3Keys},
			func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// credentialSummary has the fields that all formats of a credential share.
type credentialSummary struct {
	Name    string `json:"name"`
	Account string `json:"account"`
}

// summarize reads a credential of any format.
func summarize(key string, data []byte) credentialSummary {
	// A decoding error is ignored, because an unreadable credential grants no access.
	s, _ := records.JSON[credentialSummary](0).Decode(data)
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
	if c.key = key; err != nil || !c.isAdmin(time.Now()) {
		return "" // an unreadable credential grants no access, so it is no administrator
	}
	kind, id := c.kindAndID()
	// Token names need not be unique, so the text includes the token's ID.
	if c.isToken() {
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
