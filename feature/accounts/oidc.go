package accounts

import (
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/access"
)

const (
	// loginTimeout is how long people have to sign in at their provider.
	loginTimeout = 10 * time.Minute
	// ReturnPath is where the provider sends browsers back to.
	ReturnPath = SignInPath + "/return"
)

// OIDC configures the sign-in with OpenID Connect. It must be the same on all peers.
type OIDC struct {
	Issuer       string // URL of the provider; empty: none
	ClientID     string
	ClientSecret string
	// RequestScopes are the OAuth 2.0 scopes to request besides openid. Empty: see provider.scopes.
	RequestScopes []string
	GroupsClaim   string                   // name or path of the claim with the groups of a person
	Groups        map[string]access.Scopes // the scopes that each group grants
}

// login is the state of a pending OpenID Connect sign-in, kept from BeginLogin to FinishLogin.
type login struct {
	State    string    `json:"State"`
	Nonce    string    `json:"Nonce"`
	Verifier string    `json:"Verifier"`
	Next     string    `json:"Next"` // the page to open after the sign-in
	End      time.Time `json:"End"`
	Replaces []string  `json:"Replaces"` // the browser's sessions when the sign-in began
	Scopes   []string  `json:"Scopes"`   // the requested OAuth 2.0 scopes
}

// Provider returns the host of the OpenID Connect provider, or "" if there is none.
func (g *Guard) Provider() string {
	if g.provider == nil {
		return ""
	}
	issuer, err := url.Parse(g.provider.Issuer)
	if err != nil {
		return g.provider.Issuer
	}
	return issuer.Host
}

// BeginLogin starts an OpenID Connect sign-in. It returns the provider's sign-in URL, and a cookie
// that FinishLogin needs. BeginLogin and FinishLogin log their own errors.
func (g *Guard) BeginLogin(r *http.Request, next string) (_ string, _ *http.Cookie, err error) {
	if g.provider == nil {
		return "", nil, refuse(http.StatusNotFound, "no OpenID Connect provider is configured")
	}
	defer func() { g.logRefusal(r, err) }()
	scopes, err := g.provider.scopes()
	if err != nil {
		return "", nil, err
	}
	signedIn, err := g.sessionNames(r)
	if err != nil {
		return "", nil, err
	}
	return g.provider.begin(r, login{Next: next, End: g.now().Add(loginTimeout), Replaces: signedIn,
		Scopes: scopes})
}

// begin generates the state, nonce and PKCE verifier of a sign-in. It returns the provider's
// sign-in URL, and the cookie that stores them.
func (p *provider) begin(r *http.Request, l login) (string, *http.Cookie, error) {
	found, err := p.discover()
	if err != nil {
		return "", nil, err
	}
	l.State, l.Nonce = oauth2.GenerateVerifier(), oauth2.GenerateVerifier()
	l.Verifier = oauth2.GenerateVerifier()
	plain, err := json.Marshal(l)
	if err != nil {
		return "", nil, fmt.Errorf("encode the state of a sign-in: %w", err)
	}
	sealed := base64.RawURLEncoding.EncodeToString(p.sealer.Seal(loginCookie, plain))
	to := p.config(r, found, l).AuthCodeURL(l.State, oidc.Nonce(l.Nonce),
		oauth2.S256ChallengeOption(l.Verifier))
	return to, cookie(r, loginCookie, sealed, loginTimeout), nil
}

// FinishLogin starts the session of a person who returns from the provider. It returns the page
// that was given to BeginLogin, and the session cookie. If the provider has rejected an optional
// scope, it instead returns the URL and cookie for a second sign-in without that scope.
func (g *Guard) FinishLogin(r *http.Request) (next string, set *http.Cookie, err error) {
	if g.provider == nil {
		return "", nil, refuse(http.StatusNotFound, "no OpenID Connect provider is configured")
	}
	defer func() { g.logRefusal(r, err) }()
	l, err := g.provider.login(r, g.now())
	if err != nil {
		return "", nil, err
	}
	if err := g.checkReplaces(r, l); err != nil {
		return "", nil, err
	}
	if code := r.URL.Query().Get("error"); code != "" {
		if fewer, ok := g.provider.withoutOptional(l.Scopes); ok && code == invalidScope {
			l.Scopes = fewer
			return g.provider.begin(r, l)
		}
		return "", nil, refuse(http.StatusForbidden, "the provider did not sign you in: %s",
			explainError(code, r.URL.Query().Get("error_description"), l))
	}
	sent, err := g.provider.claims(r, l)
	if err != nil {
		return "", nil, err
	}
	who, err := g.provider.personOf(sent)
	if err != nil {
		return "", nil, err
	}
	// The caller is not authenticated yet, so the change runs as the operator, who has delegated
	// admission to the provider.
	ctx := authz.AsOperator(r.Context())
	if who.scopes == 0 {
		return "", nil, g.refusePerson(ctx, who, g.provider.noGroup(who, sent, l))
	}
	c, err := g.admitPerson(ctx, who)
	if err != nil {
		return "", nil, err
	}
	set, err = g.openSession(r, c)
	return l.Next, set, err
}

// logRefusal logs the error of a sign-in, if there is one. Anybody can cause errors, so the log
// lines are rate-limited per client, like wrong credentials.
func (g *Guard) logRefusal(r *http.Request, err error) {
	if err == nil {
		return
	}
	sender := limiterKey{addr: addressOf(r), kind: KindOIDC}
	if wait, _ := g.attempts.take(sender); wait == 0 {
		g.logger.Warn("refused a sign-in with OpenID Connect", "client", sender.addr, "error", err,
			"configured_groups", listSome(slices.Sorted(maps.Keys(g.provider.Groups))))
	}
}

// sessionNames returns the names of the credentials whose session cookies a request has.
func (g *Guard) sessionNames(r *http.Request) (names []string, err error) {
	all, fault := g.sessions(r)
	if fault != nil {
		return nil, fault
	}
	for _, who := range all {
		names = append(names, who.String())
	}
	return names, nil
}

// checkReplaces refuses to replace a session that the browser did not have when the sign-in began.
// Otherwise an attacker's page could plant the cookie of the attacker's own sign-in, and switch the
// browser to the attacker's account.
func (g *Guard) checkReplaces(r *http.Request, l login) error {
	signedIn, err := g.sessionNames(r)
	if err != nil {
		return err
	}
	for _, name := range signedIn {
		if !slices.Contains(l.Replaces, name) {
			return invalid("this sign-in began in another browser, or before the present session; " +
				"sign in again")
		}
	}
	return nil
}

// login returns the state of the sign-in that a request finishes.
func (p *provider) login(r *http.Request, now time.Time) (login, error) {
	query := r.URL.Query()
	for _, c := range cookies(r, loginCookie) {
		var l login
		// Invalid Base64 needs no check here, because the cookie then fails to decrypt.
		sealed, _ := base64.RawURLEncoding.DecodeString(c.Value)
		plain, err := p.sealer.Open(loginCookie, sealed)
		if err != nil || json.Unmarshal(plain, &l) != nil || now.After(l.End) ||
			subtle.ConstantTimeCompare([]byte(l.State), []byte(query.Get("state"))) != 1 {
			continue
		}
		return l, nil
	}
	return login{}, invalid("this sign-in took too long, or began in another browser; sign in again")
}
