// Package oidctest has an OpenID Connect provider for tests. It can behave like several products.
package oidctest

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
)

// Secret is the secret of the provider's only client.
const Secret = "the client's secret"

// Claims is a JSON object.
type Claims = map[string]any

// Provider signs in whoever asks. Tests may change its fields between requests.
type Provider struct {
	Product
	Server   *httptest.Server
	Issuer   string
	ClientID string
	Person   Person // whom a Product describes
	// Claims are added to the ID token, and Info to the UserInfo response.
	Claims, Info Claims
	// UserInfo replaces the endpoint, unless it is nil.
	UserInfo http.HandlerFunc
	// TokenError is returned for a valid code, and uses it up.
	TokenError Claims
	// SecretInBody makes the token endpoint refuse basic authentication.
	SecretInBody bool
	Codes        map[string]url.Values // the requests of valid codes
	Requested    []string              // the parameter scope of each authorization request

	t      testing.TB
	key    *ecdsa.PrivateKey
	tokens map[string]Claims // UserInfo responses by access token
}

// New starts a provider whose issuer has a path, which may be empty. It ends with the test.
func New(t testing.TB, path string, product Product) *Provider {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	p := &Provider{Product: product, ClientID: "underlay", Codes: make(map[string]url.Values),
		t: t, key: key, tokens: make(map[string]Claims)}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+path+"/.well-known/openid-configuration", p.discovery)
	mux.HandleFunc("GET /authorize", p.authorize)
	mux.HandleFunc("POST /token", p.token)
	mux.HandleFunc("GET /userinfo", p.userInfo)
	mux.HandleFunc("GET /keys", p.keys)
	p.Server = httptest.NewServer(mux)
	t.Cleanup(p.Server.Close)
	p.Issuer = p.Server.URL + path
	return p
}

func (p *Provider) write(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if err := json.NewEncoder(w).Encode(v); err != nil {
		p.t.Log(err) // clients need not read a large response
	}
}

func (p *Provider) discovery(w http.ResponseWriter, _ *http.Request) {
	u := p.Server.URL
	p.write(w, http.StatusOK, Claims{"issuer": p.Issuer, "authorization_endpoint": u + "/authorize",
		"token_endpoint": u + "/token", "userinfo_endpoint": u + "/userinfo", "jwks_uri": u + "/keys",
		"scopes_supported": p.Listed, "id_token_signing_alg_values_supported": []string{"ES256"}})
}

func (p *Provider) authorize(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	if q.Get("client_id") != p.ClientID || q.Get("response_type") != "code" ||
		q.Get("code_challenge_method") != "S256" {
		http.Error(w, "unexpected request", http.StatusBadRequest)
		return
	}
	p.Requested = append(p.Requested, q.Get("scope"))
	back := url.Values{"state": {q.Get("state")}}
	switch {
	case !slices.ContainsFunc(strings.Fields(q.Get("scope")), p.rejects):
		back.Set("code", rand.Text())
		p.Codes[back.Get("code")] = q
	case p.ScopeError == "":
		http.Error(w, "invalid_scope", http.StatusBadRequest)
		return
	default:
		back.Set("error", p.ScopeError)
		back.Set("error_description", "cannot grant "+q.Get("scope"))
	}
	http.Redirect(w, r, q.Get("redirect_uri")+"?"+back.Encode(), http.StatusFound)
}

func (p *Provider) authenticates(r *http.Request) bool {
	id, secret, _ := r.BasicAuth()
	secret, _ = url.QueryUnescape(secret)
	if p.SecretInBody {
		id, secret = "", ""
	}
	return cmp.Or(id, r.FormValue("client_id")) == p.ClientID &&
		cmp.Or(secret, r.FormValue("client_secret")) == Secret
}

func (p *Provider) token(w http.ResponseWriter, r *http.Request) {
	if !p.authenticates(r) {
		p.write(w, http.StatusUnauthorized, Claims{"error": "invalid_client",
			"error_description": "wrong client or secret"})
		return
	}
	asked, known := p.Codes[r.FormValue("code")]
	delete(p.Codes, r.FormValue("code"))
	challenge := sha256.Sum256([]byte(r.FormValue("code_verifier")))
	if !known || base64.RawURLEncoding.EncodeToString(challenge[:]) != asked.Get("code_challenge") {
		p.write(w, http.StatusBadRequest, Claims{"error": "invalid_grant"})
		return
	}
	if p.TokenError != nil {
		p.write(w, http.StatusBadRequest, p.TokenError)
		return
	}
	id := Claims{"iss": p.Issuer, "aud": p.ClientID, "nonce": asked.Get("nonce"),
		"sub": p.Person.Subject, "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	info := make(Claims)
	if p.Describe != nil {
		p.Describe(p.Person, strings.Fields(asked.Get("scope")), id, info)
	}
	maps.Copy(id, p.Claims)
	info["sub"] = id["sub"]
	maps.Copy(info, p.Info)
	access := rand.Text()
	p.tokens[access] = info
	p.write(w, http.StatusOK, Claims{"access_token": access, "token_type": "Bearer",
		"id_token": p.Sign(id)})
}

func (p *Provider) userInfo(w http.ResponseWriter, r *http.Request) {
	info := p.tokens[strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")]
	switch {
	case info == nil:
		w.Header().Set("WWW-Authenticate", `Bearer error="invalid_token"`)
		w.WriteHeader(http.StatusUnauthorized)
	case p.UserInfo != nil:
		p.UserInfo(w, r)
	default:
		p.write(w, http.StatusOK, info)
	}
}

func (p *Provider) keys(w http.ResponseWriter, _ *http.Request) {
	point, err := p.key.PublicKey.Bytes()
	if err != nil {
		p.t.Error(err)
		return
	}
	p.write(w, http.StatusOK, Claims{"keys": []Claims{{"kty": "EC", "crv": "P-256", "alg": "ES256",
		"use": "sig", "kid": "1", "x": base64.RawURLEncoding.EncodeToString(point[1:33]),
		"y": base64.RawURLEncoding.EncodeToString(point[33:])}}})
}

// Sign returns a JSON Web Token.
func (p *Provider) Sign(claims Claims) string {
	payload, err := json.Marshal(claims)
	if err != nil {
		p.t.Error(err)
	}
	text := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"ES256","kid":"1"}`)) + "." +
		base64.RawURLEncoding.EncodeToString(payload)
	hash := sha256.Sum256([]byte(text))
	r, s, err := ecdsa.Sign(rand.Reader, p.key, hash[:])
	if err != nil {
		p.t.Error(err)
	}
	signature := make([]byte, 64)
	r.FillBytes(signature[:32])
	s.FillBytes(signature[32:])
	return text + "." + base64.RawURLEncoding.EncodeToString(signature)
}
