package accounts

import (
	"context"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/proxy/access"
)

const (
	// loginFor is how long people have to sign in at their provider.
	loginFor = 10 * time.Minute
	// providerTimeout limits each request to the provider.
	providerTimeout = 10 * time.Second
	// ReturnPath is where the provider sends browsers back to.
	ReturnPath = SignInPath + "/return"
)

// OIDC configures the sign-in with OpenID Connect. It must be the same on all peers.
type OIDC struct {
	Issuer       string // URL of the provider; empty: none
	ClientID     string
	ClientSecret string
	GroupsClaim  string                   // the claim with the groups of a person
	Groups       map[string]access.Scopes // by group
}

// provider signs people in with OpenID Connect.
type provider struct {
	OIDC
	sealer *seal.Sealer
	client *http.Client

	mu    sync.Mutex
	found *oidc.Provider // nil before the first sign-in
}

// newProvider returns nil if none is configured.
func newProvider(o OIDC) *provider {
	if o.Issuer == "" {
		return nil
	}
	// Only the peers and the provider know the client's secret.
	key := hashSecret("underlay sign-in " + o.ClientSecret)
	sealer, _ := seal.New(key) // refuses only shorter keys
	return &provider{OIDC: o, sealer: sealer, client: &http.Client{Timeout: providerTimeout}}
}

// login is the state of a sign-in between its two requests.
type login struct {
	State, Nonce, Verifier string
	Next                   string // the page to open afterwards
	End                    time.Time
	Replaces               []string // those who were signed in at the beginning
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

// BeginLogin returns the URL of the provider at which a person signs in, and a cookie that
// FinishLogin needs.
func (g *Guard) BeginLogin(r *http.Request, next string) (string, *http.Cookie, error) {
	if g.provider == nil {
		return "", nil, refuse(http.StatusNotFound, "no OpenID Connect provider is configured")
	}
	conf, _, err := g.provider.config(r)
	if err != nil {
		return "", nil, err
	}
	signedIn, err := g.signedIn(r)
	if err != nil {
		return "", nil, err
	}
	l := login{State: oauth2.GenerateVerifier(), Nonce: oauth2.GenerateVerifier(),
		Verifier: oauth2.GenerateVerifier(), Next: next, End: g.now().Add(loginFor), Replaces: signedIn}
	plain, err := json.Marshal(l)
	if err != nil {
		return "", nil, fmt.Errorf("encode the state of a sign-in: %w", err)
	}
	c := cookie(r, loginCookie, base64.RawURLEncoding.EncodeToString(
		g.provider.sealer.Seal(loginCookie, plain)), loginFor)
	return conf.AuthCodeURL(l.State, oidc.Nonce(l.Nonce), oauth2.S256ChallengeOption(l.Verifier)), c,
		nil
}

// FinishLogin begins the session of a person whom the provider has sent back. It returns the page
// to open next.
func (g *Guard) FinishLogin(r *http.Request) (next string, session *http.Cookie, err error) {
	if g.provider == nil {
		return "", nil, refuse(http.StatusNotFound, "no OpenID Connect provider is configured")
	}
	l, err := g.provider.login(r, g.now())
	if err != nil {
		return "", nil, err
	}
	if err := g.checkReplaces(r, l); err != nil {
		return "", nil, err
	}
	who, err := g.provider.person(r, l)
	if err != nil {
		return "", nil, err
	}
	// The person has no account yet. The operator has entrusted that decision to the provider.
	ctx := consensus.AsOperator(r.Context())
	if who.scopes == 0 {
		return "", nil, g.refusePerson(ctx, who)
	}
	c, err := g.admitPerson(ctx, who)
	if err != nil {
		return "", nil, err
	}
	session, err = g.openSession(r, c)
	return l.Next, session, err
}

// signedIn names those whose sessions a request has.
func (g *Guard) signedIn(r *http.Request) (names []string, err error) {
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
// A page could otherwise plant the cookie of its author's sign-in, and have the browser finish it.
func (g *Guard) checkReplaces(r *http.Request, l login) error {
	signedIn, err := g.signedIn(r)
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

// config returns the OAuth 2.0 configuration. It runs provider discovery only once.
func (p *provider) config(r *http.Request) (*oauth2.Config, *oidc.Provider, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.found == nil {
		// The provider's keys are fetched in this context later, so it must not end with the request.
		found, err := oidc.NewProvider(oidc.ClientContext(context.Background(), p.client), p.Issuer)
		if err != nil {
			return nil, nil, refuse(http.StatusBadGateway, "the OpenID Connect provider does not answer as "+
				"expected; sign in with a password, or try again later: %s", err)
		}
		p.found = found
	}
	return &oauth2.Config{
		ClientID: p.ClientID, ClientSecret: p.ClientSecret, Endpoint: p.found.Endpoint(),
		RedirectURL: access.Scheme(r) + "://" + r.Host + ReturnPath,
		Scopes:      []string{oidc.ScopeOpenID, "profile", "email"},
	}, p.found, nil
}

// login returns the state of the sign-in that a request finishes.
func (p *provider) login(r *http.Request, now time.Time) (login, error) {
	query := r.URL.Query()
	for _, c := range cookies(r, loginCookie) {
		var l login
		sealed, _ := base64.RawURLEncoding.DecodeString(c.Value) // Open refuses invalid Base64
		plain, err := p.sealer.Open(loginCookie, sealed)
		if err != nil || json.Unmarshal(plain, &l) != nil || now.After(l.End) ||
			subtle.ConstantTimeCompare([]byte(l.State), []byte(query.Get("state"))) != 1 {
			continue
		}
		if refused := query.Get("error"); refused != "" {
			return l, refuse(http.StatusForbidden, "the provider did not sign you in: %s %s", refused,
				query.Get("error_description"))
		}
		return l, nil
	}
	return login{}, invalid("this sign-in took too long, or began in another browser; sign in again")
}

// person exchanges the request's authorization code for the person's identity.
func (p *provider) person(r *http.Request, l login) (who person, err error) {
	conf, found, err := p.config(r)
	if err != nil {
		return who, err
	}
	ctx := oidc.ClientContext(r.Context(), p.client)
	token, err := conf.Exchange(ctx, r.URL.Query().Get("code"), oauth2.VerifierOption(l.Verifier))
	if denied, ok := errors.AsType[*oauth2.RetrieveError](err); ok &&
		denied.Response.StatusCode < http.StatusInternalServerError {
		return who, invalid("the provider refused the sign-in (%s); sign in again",
			denied.ErrorCode)
	}
	if err != nil {
		return who, refuse(http.StatusBadGateway, "the provider did not finish the sign-in: %s", err)
	}
	raw, _ := token.Extra("id_token").(string)
	var claims map[string]any
	id, err := found.Verifier(&oidc.Config{ClientID: p.ClientID}).Verify(ctx, raw)
	if err == nil {
		err = id.Claims(&claims)
	}
	if err != nil {
		return who, refuse(http.StatusBadGateway, "the provider's answer is not valid: %s", err)
	}
	if id.Nonce != l.Nonce {
		return who, invalid("the provider's answer belongs to another sign-in")
	}
	return p.personOf(id.Subject, claims)
}
