package accounts

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/proxy/access"
)

// Paths of the console, which the guard handles specially.
const (
	consolePath = "/ui/"
	// SignInPath is where browsers sign in. It is open to everybody.
	SignInPath = consolePath + "sign-in"
	// AccountPath is the user's own account page. The sign-out route is below it.
	AccountPath = consolePath + "account"
	// tenantsPage is the first page for tenants, who cannot open the overview.
	tenantsPage = consolePath + "buckets"
)

const (
	// sessionLifetime is the maximum lifetime of a browser session.
	sessionLifetime = 12 * time.Hour
	// readTimeout is how long a console page waits for the leader to confirm a credential.
	readTimeout = time.Second
)

// SignIn starts a browser session, given a user name and password, or a token as the password.
// Failures are rate-limited as in other requests. The cookie is nil if no sign-in is required.
func (g *Guard) SignIn(r *http.Request, name, secret string) (*http.Cookie, error) {
	asked := r.Clone(r.Context())
	asked.SetBasicAuth(name, secret)
	who, fault := g.identify(asked)
	switch {
	case fault != nil:
		return nil, fault
	case who.Kind == KindAnybody || who.Kind == KindCertificate:
		return nil, nil
	case who.Kind == KindSettings:
		// The admin token must work without a leader, so the sign-in waits only briefly for its audit
		// entry, and succeeds without it.
		ctx, cancel := context.WithTimeout(g.auditAsSignIn(r, who).Context(), readTimeout)
		defer cancel()
		if err := records.Commit(ctx, g.registry.values, consensus.NoOp()); err != nil {
			g.logger.Warn("a sign-in with the admin token may be missing in the audit log", "client",
				r.RemoteAddr, "error", err)
		}
		value := newAdminSession(g.now().Add(sessionLifetime)).sign(g.settings.Load().admin)
		return cookie(r, sessionCookie, value, sessionLifetime), nil
	case who.credential == nil:
		return nil, refuse(http.StatusForbidden, "%s cannot open the console", who)
	}
	return g.openSession(r, who.credential)
}

func (g *Guard) openSession(r *http.Request, c *credential) (*http.Cookie, error) {
	secret, err := g.issueToken(g.auditAsSignIn(r, identityOf(c)), c, sessionLifetime)
	if err != nil {
		return nil, err
	}
	return cookie(r, sessionCookie, secret, sessionLifetime), nil
}

// SignOut ends the session of a request that the guard has admitted. The returned cookie clears the
// browser's session cookie.
func (g *Guard) SignOut(r *http.Request) (*http.Cookie, error) {
	var err error
	authz.Describe(r.Context(), "sign out")
	switch who := IdentityOf(r.Context()); {
	case who.adminSession != "":
		err = g.endAdminSession(r.Context(), who.adminSession)
	case who.Session:
		err = g.registry.change(r.Context(), func(e *edit) error {
			if e.byKey[who.credential.key] != nil {
				e.delete(who.credential.key)
			}
			return nil
		})
	}
	if err != nil {
		return nil, err
	}
	return cookie(r, sessionCookie, "", -time.Second), nil
}

// ChangePassword changes the password of the user who sent a request. It ends all sessions of this
// user, and returns the cookie of a new one.
func (g *Guard) ChangePassword(r *http.Request, old, password string) (*http.Cookie, error) {
	who := IdentityOf(r.Context())
	if who.Kind != KindUser {
		return nil, refuse(http.StatusForbidden, "only users have a password; this is %s", who)
	}
	if _, fault := g.user(r, who.Name, old); fault != nil {
		if fault.status == http.StatusUnauthorized {
			return nil, refuse(http.StatusForbidden, "the present password is wrong")
		}
		return nil, fault
	}
	if password == "" {
		return nil, invalid("password: must not be empty")
	}
	changed, err := g.update(r, userKeys+who.Name, api.GrantRequest{Password: password})
	if err != nil {
		return nil, err
	}
	return g.openSession(r, changed)
}

// session authenticates a browser by its session cookie. Browsers also send the cookie with
// requests from other pages, so session refuses cross-site requests, for every API.
func (g *Guard) session(r *http.Request) (Identity, *refusal) {
	if err := access.CheckOrigin(r); err != nil {
		return Identity{}, refuse(http.StatusForbidden, "%s", err)
	}
	all, fault := g.sessions(r)
	if fault != nil {
		return Identity{}, fault
	}
	if len(all) == 0 {
		return Identity{}, refuse(http.StatusUnauthorized, "your session has ended; sign in again")
	}
	if slices.ContainsFunc(all, func(who Identity) bool { return who.String() != all[0].String() }) {
		return Identity{}, &refusal{status: http.StatusForbidden, planted: true,
			text: "this browser has the sessions of several users, because another page has set a " +
				"cookie; try again, or delete the browser's cookies for this site"}
	}
	return all[0], nil
}

// sessions returns the valid sessions among the cookies of a request.
func (g *Guard) sessions(r *http.Request) (valid []Identity, fault *refusal) {
	var tokens []string
	for _, c := range cookies(r, sessionCookie) {
		if looksLikeToken(c.Value) {
			tokens = append(tokens, c.Value)
			continue
		}
		session, err := g.checkAdminSession(r.Context(), c.Value)
		if err != nil {
			return nil, unavailable(err)
		}
		if session != "" {
			valid = append(valid, Identity{Kind: KindSettings, Scopes: access.Admin, Session: true,
				adminSession: session})
		}
	}
	// Only issued tokens need a leader, and no cookie holds one.
	if len(tokens) == 0 {
		return valid, nil
	}
	b, stale, fault := g.snapshot(r)
	if fault != nil {
		return nil, fault
	}
	for _, secret := range tokens {
		c := b.token(secret)
		if c == nil || c.Parent == "" || c.expired(g.now()) {
			continue
		}
		who := identityOf(b.byKey[c.Parent])
		who.Scopes, who.credential, who.Session, who.Stale = c.Scopes, c, true, stale
		valid = append(valid, who)
	}
	return valid, nil
}

// snapshot returns the credentials against which a request is checked. Without a leader, a request
// for a page about the outage gets the cached credentials, with stale set. The credential may have
// been revoked, so no other page opens.
func (g *Guard) snapshot(r *http.Request) (s *snapshot, stale bool, fault *refusal) {
	ctx, reads := r.Context(), readsOutagePage(r)
	if reads {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, readTimeout)
		defer cancel()
	}
	s, err := g.registry.current(ctx)
	switch {
	case err == nil:
		return s, false, nil
	case reads && !g.state.Now().Refuses(peerstate.Rules):
		return g.registry.cached(), true, nil
	}
	return nil, false, unavailable(err)
}

func readsConsole(r *http.Request) bool {
	return r.Method == http.MethodGet && strings.HasPrefix(r.URL.Path+"/", consolePath)
}

// readsOutagePage reports whether a request reads the console's overview, or the connections and
// charts of Health. Neither names any content during an outage.
func readsOutagePage(r *http.Request) bool {
	page := strings.TrimPrefix(r.URL.Path+"/", consolePath)
	return readsConsole(r) && slices.Contains([]string{"", "/", "health/", "health/hour/"}, page)
}

// opensPage reports whether the request is a browser navigating to a console page.
func opensPage(r *http.Request) bool {
	return readsConsole(r) && strings.Contains(r.Header.Get("Accept"), "text/html")
}

// fromScript reports whether a page's script sent the request. An authentication challenge would
// make the browser open a login dialog over the page.
func fromScript(r *http.Request) bool {
	return !opensPage(r) && (len(cookies(r, sessionCookie)) > 0 || r.Header.Get("HX-Request") != "")
}

// signInFor returns the URL at which a browser signs in to open a page, or "". Without a leader it
// returns "", because no session can start. The browser then shows its own password dialog.
func (g *Guard) signInFor(r *http.Request, f *refusal) string {
	// A browser with a planted cookie needs no sign-in, only a reload without that cookie.
	if f.planted {
		return reloadURL(r)
	}
	if f.status != http.StatusUnauthorized || r.Header.Get("Authorization") != "" || !opensPage(r) {
		return ""
	}
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	if _, err := g.registry.current(ctx); err != nil && !g.state.Now().Refuses(peerstate.Rules) {
		return ""
	}
	return SignInPath + "?" + url.Values{"next": {r.URL.RequestURI()}}.Encode()
}
