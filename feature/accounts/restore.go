package accounts

import (
	"context"
	"slices"
	"strings"

	"github.com/underlay/underlay/consensus/space"
)

// This file implements peer.Accounts.

// RestoreFilter returns a function that reports whether a restore should write a key. here lists
// the keys the cluster already has, and force means that the cluster may be in use.
//
// A restore adds accounts and credentials, but never replaces or removes one. A cluster in use that
// has credentials gets no more, because they may have been revoked since the backup.
func (*Guard) RestoreFilter(here []string, force bool) func(key string) bool {
	isCredential := func(key string) bool {
		return strings.HasPrefix(key, tokenKeys) || strings.HasPrefix(key, userKeys) ||
			strings.HasPrefix(key, s3Keys)
	}
	closed := force && slices.ContainsFunc(here, isCredential)
	return func(key string) bool {
		switch {
		case space.Of(key).Name != space.Access, key == changeKey:
			return true
		case closed && isCredential(key):
			return false
		default:
			return !slices.Contains(here, key)
		}
	}
}

// Restored makes an empty change, and so waits until all members use the restored credentials.
func (g *Guard) Restored(ctx context.Context) error {
	return g.registry.change(ctx, func(*edit) error { return nil })
}

// HasQuota reports whether the account with an ID has a quota. A removed account has none.
func (g *Guard) HasQuota(ctx context.Context, id string) (bool, error) {
	if _, err := g.registry.refresh(ctx); err != nil {
		return false, err
	}
	return g.Owner(id).Limited(), nil
}
