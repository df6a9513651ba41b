package access

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/label"
)

// publishScope, followed by a label, only allows publishing versions of that name. Such a
// credential is stored without scopes, so members of an earlier release allow it nothing.
const publishScope = "publish:"

// setScopes replaces the scopes of a credential.
func (c *credential) setScopes(names []string) (err error) {
	if !slices.ContainsFunc(names, func(s string) bool { return strings.HasPrefix(s, publishScope) }) {
		c.Publishes = ""
		c.Scopes, err = ParseScopes(names)
		return err
	}
	c.Scopes, c.Publishes = 0, strings.TrimPrefix(names[0], publishScope)
	if len(names) > 1 || c.Publishes == "" || c.Publishes != label.Of(c.Publishes) {
		return fmt.Errorf("scopes: %sNAME must be the only scope, with a label such as price-list",
			publishScope)
	}
	return nil
}

// scopeNames is the reverse of setScopes.
func (c *credential) scopeNames() []string {
	if c.Publishes != "" {
		return []string{publishScope + c.Publishes}
	}
	return c.Scopes.names()
}

// admitPublisher authorizes a request with the scope publish:NAME. It limits the pin of an upload
// to an hour, so that only the name keeps content.
func admitPublisher(r *http.Request, who Identity) *refusal {
	name := who.credential.Publishes
	switch r.Method + " " + r.URL.Path {
	case "POST /add":
		query := r.URL.Query()
		for _, option := range []string{"expire-at", "pin-update", "shard"} {
			query.Del(option)
		}
		query.Set("expire-in", "1h")
		r.URL.RawQuery = query.Encode()
	case "GET /names/" + name, "POST /names/" + name, "GET /access/self":
	default:
		return refuse(http.StatusForbidden, "%s may only publish the name %s", who, name)
	}
	return nil
}

// OwnerNamed returns the account with a name or ID, with its quota. The error has an HTTP status if
// there is none, or several.
func OwnerNamed(ctx context.Context, s records.State, name string) (consensus.Owner, error) {
	values, err := s.Values(ctx, prefix)
	if err != nil {
		return consensus.Owner{}, fmt.Errorf("look up the account %s: %w", name, err)
	}
	b, _ := newSnapshot(values) // the registry logs unreadable records
	a, err := b.knownAccount(name)
	if err != nil {
		return consensus.Owner{}, err
	}
	if a == nil || b.accounts[a.id] == nil {
		return consensus.Owner{}, invalid("there is no account %q", name)
	}
	return (&credential{Account: a.id, limits: a.limits}).owner(), nil
}
