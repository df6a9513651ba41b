package accounts

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"

	"github.com/underlay/underlay/proxy/access"
)

// This file lets a request without a credential act for the caller of an earlier request.

// ErrCredentialEnded refuses a request whose delegated credential is no longer valid.
var ErrCredentialEnded error = refuse(http.StatusForbidden,
	"the credential behind this link has ended; ask for a new link")

// Delegate returns a reference to the credential of an admitted request, for ActFor. The caller
// must seal the reference before it leaves the cluster.
func (g *Guard) Delegate(ctx context.Context) (string, error) {
	switch who := IdentityOf(ctx); {
	case who.credential != nil:
		return referenceTo(who.credential.key, who.credential.Hash), nil
	case who.Kind == KindSettings:
		return referenceTo(KindSettings, g.settings.Load().admin), nil
	case who.Kind == KindAnybody, who.Kind == KindCertificate:
		return KindAnybody, nil
	default:
		return "", refuse(http.StatusForbidden, "%s cannot make links; use a token", who)
	}
}

// referenceTo returns a text that changes with a credential's secret, and does not reveal it.
func referenceTo(key string, hash []byte) string {
	digest := sha256.Sum256(hash)
	return fmt.Sprintf("%x %s", digest[:idBytes], key)
}

// ActFor returns the context in which a request acts for the credential of a reference. The error
// is ErrCredentialEnded unless the credential is valid, and has the scopes of the row. A revocation
// cancels the context. The caller must call end, which reports whether that has happened.
func (g *Guard) ActFor(r *http.Request, reference string,
	row access.Row) (_ context.Context, end func() (revoked bool), _ error) {
	s, err := g.registry.current(r.Context())
	if err != nil {
		return nil, nil, unavailable(err)
	}
	settings := g.settings.Load()
	_, key, _ := strings.Cut(reference, " ")
	switch c := s.find(key); {
	case c != nil && reference == referenceTo(key, c.Hash) && c.Scopes.Allows(row.Needs) &&
		!c.expired(g.now()):
		ctx, end := g.registry.begin(g.callerContext(r, identityOf(c), row), c, row.Needs, false)
		return ctx, end, nil
	case settings.admin != nil && reference == referenceTo(KindSettings, settings.admin):
		who := Identity{Kind: KindSettings, Scopes: access.Admin}
		return g.callerContext(r, who, row), func() bool { return false }, nil
	case reference == KindAnybody && settings.open && !g.Configured():
		who := Identity{Kind: KindAnybody, Scopes: access.Admin}
		ctx, end := g.registry.track(g.callerContext(r, who, row), &inFlight{anonymous: true})
		return ctx, end, nil
	}
	return nil, nil, ErrCredentialEnded
}
