package accounts

import (
	"crypto/subtle"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/proxy/access"
)

// identify authenticates a request.
func (g *Guard) identify(r *http.Request) (Identity, *refusal) {
	settings := g.settings.Load()
	if settings.open && !g.Configured() {
		who := Identity{Kind: KindAnybody, Scopes: access.Admin}
		if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
			who.Kind, who.Name = KindCertificate, r.TLS.PeerCertificates[0].Subject.CommonName
		}
		return who, nil
	}
	header := r.Header.Get("Authorization")
	if header == "" && len(cookies(r, sessionCookie)) > 0 {
		return g.session(r)
	}
	if header == "" {
		return Identity{}, refuse(http.StatusUnauthorized, "a credential is required: a token "+
			"(Authorization: Bearer), or a user and password (basic authentication); the operator "+
			"creates one with \"sudo underlay token create\" on a peer's machine")
	}
	if u := kuboUserOf(g.kuboUsers(), header); u != nil {
		return Identity{Kind: KindKubo, Name: u.name, kubo: u}, nil
	}
	user, secret, basic := r.BasicAuth()
	if !basic {
		scheme, rest, _ := strings.Cut(header, " ")
		if !strings.EqualFold(scheme, "Bearer") {
			return Identity{}, refuse(http.StatusUnauthorized, "the header Authorization must have the "+
				"scheme Bearer or Basic")
		}
		secret = strings.TrimSpace(rest)
	}
	if settings.admin != nil && subtle.ConstantTimeCompare(settings.admin, hashSecret(secret)) == 1 {
		return Identity{Kind: KindSettings, Scopes: access.Admin}, nil
	}
	if settings.metrics != nil && subtle.ConstantTimeCompare(settings.metrics,
		hashSecret(secret)) == 1 {
		return Identity{Kind: KindMetrics}, nil
	}
	if basic && !looksLikeToken(secret) {
		return g.user(r, user, secret)
	}
	return g.token(r, secret)
}

// token authenticates a token.
func (g *Guard) token(r *http.Request, secret string) (Identity, *refusal) {
	b, stale, fault := g.snapshot(r)
	if fault != nil {
		return Identity{}, fault
	}
	if c := b.token(secret); c != nil {
		return g.checkExpiry(c, stale)
	}
	sender := limiterKey{addr: addressOf(r), kind: "token"}
	wait, first := g.attempts.take(sender)
	if wait > 0 {
		return Identity{}, tooManyAttempts(wait)
	}
	return Identity{}, g.refuseWrong(r, sender, first, "the token is unknown or was revoked")
}

// user authenticates a user by password.
func (g *Guard) user(r *http.Request, name, password string) (Identity, *refusal) {
	b, stale, fault := g.snapshot(r)
	if fault != nil {
		return Identity{}, fault
	}
	var hash []byte
	c := b.find(userKeys + name)
	if c != nil {
		hash = c.Hash
	}
	if fault := g.checkPassword(r, name, hash, password); fault != nil {
		return Identity{}, fault
	}
	return g.checkExpiry(c, stale)
}

// checkExpiry checks the expiry of an authenticated credential.
func (g *Guard) checkExpiry(c *credential, stale bool) (Identity, *refusal) {
	if c.expired(g.now()) {
		return Identity{}, refuse(http.StatusUnauthorized, "%s expired at %s", c,
			c.Expires.Format(time.RFC3339))
	}
	who := identityOf(c)
	who.Stale = stale
	return who, nil
}

// refuseWrong refuses a wrong credential. It logs only the first failure in a client's burst.
func (g *Guard) refuseWrong(r *http.Request, sender limiterKey, first bool, text string) *refusal {
	if first {
		g.logger.Warn("refused a wrong credential; further ones from this client are not logged "+
			"until it pauses", "client", sender.addr, "kind", sender.kind, "method", r.Method,
			"path", r.URL.Path)
	}
	return refuse(http.StatusUnauthorized, "%s", text)
}
