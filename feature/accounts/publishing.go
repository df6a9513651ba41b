package accounts

import "github.com/underlay/underlay/proxy/access"

// CannotPublish reports whether an account has valid credentials, but none that may change a
// published name. An S3 key can never change a name. Making such an account an editor of a name has
// no effect.
func (g *Guard) CannotPublish(id string) bool {
	b, now := g.registry.cached(), g.now()
	able := b.inUse(now, func(c *credential) bool {
		return !c.isS3() && c.Scopes.Allows(access.Add|access.Pin)
	})
	return !able[id] && b.inUse(now, func(*credential) bool { return true })[id]
}
