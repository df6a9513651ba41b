package accounts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/proxy/access"
)

const (
	// providerTimeout limits each request to the provider.
	providerTimeout = 10 * time.Second
	// maxUserInfo is the maximum size of a UserInfo response.
	maxUserInfo = 1 << 20
	// groupsScope is not in the standard. Dex and Okta need it, but Entra and Google reject it.
	groupsScope = "groups"
)

// provider sends the requests to an OpenID Connect provider.
type provider struct {
	OIDC
	sealer *seal.Sealer
	client *http.Client

	mu        sync.Mutex
	discovery *oidc.Provider // the cached discovery document; nil before the first sign-in
}

// newProvider returns the OpenID Connect provider of the settings, or nil if they have none.
func newProvider(o OIDC) *provider {
	if o.Issuer == "" {
		return nil
	}
	// The key that seals sign-in cookies is derived from the client secret, which only the peers and
	// the provider know.
	key := hashSecret("underlay sign-in " + o.ClientSecret)
	sealer, _ := seal.New(key) // fails only for a key that is too short
	return &provider{OIDC: o, sealer: sealer, client: &http.Client{Timeout: providerTimeout}}
}

// discover returns the provider's discovery document. It caches the first valid one.
func (p *provider) discover() (*oidc.Provider, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.discovery == nil {
		// The library keeps this context to fetch the provider's signing keys later, so it must not be a
		// request's context.
		found, err := oidc.NewProvider(oidc.ClientContext(context.Background(), p.client), p.Issuer)
		if err != nil {
			return nil, discoveryFailed(err)
		}
		p.discovery = found
	}
	return p.discovery, nil
}

// scopes returns the OAuth 2.0 scopes to request. Without a setting, they include groupsScope if
// the provider lists it.
func (p *provider) scopes() ([]string, error) {
	found, err := p.discover()
	if err != nil {
		return nil, err
	}
	if slices.Contains(p.RequestScopes, oidc.ScopeOpenID) {
		return p.RequestScopes, nil
	}
	if len(p.RequestScopes) > 0 {
		return append([]string{oidc.ScopeOpenID}, p.RequestScopes...), nil
	}
	scopes := []string{oidc.ScopeOpenID, "profile", "email"}
	var document struct {
		Scopes []string `json:"scopes_supported"`
	}
	// The list scopes_supported is optional, so a malformed list does not prevent the sign-in.
	if found.Claims(&document) == nil && slices.Contains(document.Scopes, groupsScope) {
		scopes = append(scopes, groupsScope)
	}
	return scopes, nil
}

// withoutOptional removes groupsScope from a list, and reports whether it did. Configured scopes
// are never removed. Keycloak needs this: it advertises all scopes of a realm, but rejects those
// that are not linked to the client.
func (p *provider) withoutOptional(scopes []string) (fewer []string, ok bool) {
	i := slices.Index(scopes, groupsScope)
	if i < 0 || len(p.RequestScopes) > 0 {
		return scopes, false
	}
	return slices.Concat(scopes[:i], scopes[i+1:]), true
}

func (p *provider) config(r *http.Request, found *oidc.Provider, l login) *oauth2.Config {
	return &oauth2.Config{
		ClientID: p.ClientID, ClientSecret: p.ClientSecret, Endpoint: found.Endpoint(),
		RedirectURL: access.Scheme(r) + "://" + r.Host + ReturnPath, Scopes: l.Scopes,
	}
}

// claims exchanges the request's authorization code for the claims about the person.
func (p *provider) claims(r *http.Request, l login) (sent claims, err error) {
	found, err := p.discover()
	if err != nil {
		return sent, err
	}
	ctx := oidc.ClientContext(r.Context(), p.client)
	token, err := exchange(ctx, p.config(r, found, l), r.URL.Query().Get("code"), l)
	if err != nil {
		return sent, p.exchangeFailed(err, l)
	}
	raw, _ := token.Extra("id_token").(string)
	if raw == "" {
		return sent, refuse(http.StatusBadGateway, "the provider sent no ID token; an administrator "+
			"must allow the scope openid for the cluster's client")
	}
	id, err := found.Verifier(&oidc.Config{ClientID: p.ClientID}).Verify(ctx, raw)
	if err == nil {
		err = id.Claims(&sent.token)
	}
	if err != nil {
		return sent, refuse(http.StatusBadGateway, "the provider's ID token is not valid: %s; an "+
			"administrator must check access.oidc and this peer's clock", shownError(err))
	}
	if id.Nonce != l.Nonce {
		return sent, invalid("the provider's answer belongs to another sign-in; sign in again")
	}
	sent.subject = id.Subject
	if !sent.needsUserInfo(p.GroupsClaim) || found.UserInfoEndpoint() == "" {
		return sent, nil
	}
	if sent.info, err = p.userInfo(ctx, found, token, id.Subject); err != nil {
		return sent, p.userInfoFailed(sent, errors.New(redact(err.Error(), token.AccessToken)))
	}
	return sent, nil
}

// exchange redeems an authorization code. It sends the client secret in the header. If that fails,
// it retries with the secret in the body. The oauth2 library has the same fallback, but returns
// only the second error, which hides the cause if the first attempt has used up the code.
func exchange(ctx context.Context, conf *oauth2.Config, code string, l login) (*oauth2.Token,
	error) {
	conf.Endpoint.AuthStyle = oauth2.AuthStyleInHeader
	token, first := conf.Exchange(ctx, code, oauth2.VerifierOption(l.Verifier))
	if first == nil {
		return token, nil
	}
	conf.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	token, second := conf.Exchange(ctx, code, oauth2.VerifierOption(l.Verifier))
	denied, _ := errors.AsType[*oauth2.RetrieveError](first)
	if second == nil || denied != nil && (denied.ErrorCode == invalidClient ||
		denied.ErrorCode == invalidRequest) {
		// The retry with the client secret in the body has succeeded, or the first error suggests that
		// the provider rejects a secret in the header. Either way the retry's result counts.
		return token, second
	}
	return nil, first
}

// userInfo returns the claims from the UserInfo endpoint. The library's method drops the header
// that explains an error, has no size limit, and checks neither subject, issuer nor audience.
func (p *provider) userInfo(ctx context.Context, found *oidc.Provider, token *oauth2.Token,
	subject string) (info map[string]any, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, found.UserInfoEndpoint(), nil)
	if err != nil {
		return nil, err
	}
	token.SetAuthHeader(req)
	resp, err := p.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxUserInfo+1))
	switch mediaType, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type")); {
	case err != nil:
	case resp.StatusCode != http.StatusOK:
		err = fmt.Errorf("%s %s %s", resp.Status, resp.Header.Get("WWW-Authenticate"), body)
	case len(body) > maxUserInfo:
		err = fmt.Errorf("the response is larger than %d bytes", maxUserInfo)
	case mediaType == "application/jwt":
		// A signed UserInfo response is verified like an ID token, except that it needs no expiry.
		var signed *oidc.IDToken
		verifier := found.Verifier(&oidc.Config{ClientID: p.ClientID, SkipExpiryCheck: true})
		if signed, err = verifier.Verify(ctx, string(body)); err == nil {
			err = signed.Claims(&info)
		}
	default:
		err = json.Unmarshal(body, &info)
	}
	if err != nil {
		return nil, err
	}
	// UserInfo must describe the ID token's subject (OpenID Connect Core, section 5.3.2).
	if other, _ := info["sub"].(string); other != subject {
		return nil, fmt.Errorf("it describes the subject %q instead of %q", other, subject)
	}
	return info, nil
}
