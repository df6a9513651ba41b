package accounts

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/proxy/access"
)

// publishScope, followed by a label, only allows publishing versions of that name. Such a
// credential is stored without scopes, so members of a release before 0.3 allow it nothing.
const publishScope = "publish:"

// setScopes replaces the scopes of a credential.
func (c *credential) setScopes(names []string) (err error) {
	if !slices.ContainsFunc(names, func(s string) bool { return strings.HasPrefix(s, publishScope) }) {
		c.Publishes = ""
		c.Scopes, err = access.ParseScopes(names)
		return err
	}
	c.Scopes, c.Publishes = 0, strings.TrimPrefix(names[0], publishScope)
	if len(names) > 1 || c.Publishes == "" || c.Publishes != parse.Label(c.Publishes) {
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
	return c.Scopes.Names()
}

// admitPublisher authorizes a request with the scope publish:NAME. It makes an upload's pin expire
// after an hour, so that only the name retains content.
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
	case "GET /names/" + name, "POST /names/" + name, "GET /access/self",
		"GET /names/" + name + "/blocks", "POST /names/" + name + "/check":
	default:
		return refuse(http.StatusForbidden, "%s may only publish the name %s", who, name)
	}
	return nil
}

// CannotPublish reports whether an account has valid credentials, but none that may change a
// published name. An S3 key can never change a name. Making such an account an editor of a name has
// no effect.
func (g *Guard) CannotPublish(id string) bool {
	b, now := g.registry.cached(), g.now()
	able := b.inUse(now, func(c *credential) bool {
		return !c.isS3() && c.Scopes.Allows(access.Add|access.Pin)
	})
	return !able[id] && b.inUse(now, anyCredential)[id]
}
