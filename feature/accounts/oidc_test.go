package accounts

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/oidctest"
)

func newIDP(t *testing.T) *oidctest.Provider { return oidctest.New(t, "", oidctest.Product{}) }

// loginRigs returns two peers of a closed cluster that sign in at a provider.
func loginRigs(t *testing.T) (p *oidctest.Provider, rigs []*rig) {
	t.Helper()
	p = newIDP(t)
	p.Claims = map[string]any{"sub": "248289", "email": "jane@example.org",
		"groups": []string{"staff", "ops"}}
	rigs = newRigs(t, 2, func(o *Options) {
		o.OIDC = OIDC{Issuer: p.Issuer, ClientID: "underlay", ClientSecret: oidctest.Secret,
			GroupsClaim: "groups", Groups: map[string]access.Scopes{"ops": access.Admin,
				"staff": access.Add, "guests": access.Read}}
	})
	_, admin := rigs[0].token("", `"admin"`)
	rigs[0].want(http.StatusCreated, "POST", "/access/users", admin,
		`{"name": "ann", "password": "ann's password", "scopes": ["read"]}`)
	return p, rigs
}

// beginLogin sends a browser with some cookies to the provider, and returns the request with which
// it comes back.
func (r *rig) beginLogin(cookies ...*http.Cookie) *http.Request {
	r.t.Helper()
	first := httptest.NewRequest("GET", "http://cluster.example/ui/sign-in", nil)
	for _, c := range cookies {
		first.AddCookie(c)
	}
	to, state, err := r.guard.BeginLogin(first, "/ui/files")
	testkit.Must(r.t, err)
	return r.visitProvider(to, append(cookies, state)...)
}

// visitProvider opens a URL of the provider, and returns the request with which the browser comes
// back.
func (r *rig) visitProvider(to string, cookies ...*http.Cookie) *http.Request {
	r.t.Helper()
	browser := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse
	}}
	resp, err := browser.Get(to)
	testkit.Must(r.t, err)
	resp.Body.Close()
	back := resp.Header.Get("Location")
	if !strings.HasPrefix(back, "http://cluster.example"+ReturnPath+"?") {
		r.t.Fatalf("the provider answers %s and sends to %q", resp.Status, back)
	}
	req := httptest.NewRequest("GET", back, nil)
	for _, c := range cookies {
		req.AddCookie(c)
	}
	return req
}

// Somebody signs in at the provider. Any peer finishes that, and the scopes follow the groups.
func TestLogin(t *testing.T) {
	p, rigs := loginRigs(t)
	next, session, err := rigs[1].guard.FinishLogin(rigs[0].beginLogin())
	if err != nil || next != "/ui/files" {
		t.Fatalf("%q, %v", next, err)
	}
	self := rigs[0].browse("GET", "/access/self", session).Body.String()
	for _, want := range []string{`"oidc"`, `"248289"`, `"jane@example.org"`, `"admin"`} {
		if !strings.Contains(self, want) {
			t.Errorf("%s is not in %s", want, self)
		}
	}
	if owner := rigs[0].registry.cached().accounts["oidc 248289"]; owner == nil ||
		owner.Name != "jane@example.org" {
		t.Errorf("the account is %+v", owner)
	}
	p.Claims["groups"] = "guests"
	if _, _, err = rigs[0].guard.FinishLogin(rigs[1].beginLogin()); err != nil {
		t.Fatal(err)
	}
	if got := rigs[0].browse("DELETE", "/peers/x", session).Code; got != http.StatusForbidden {
		t.Errorf("an earlier session keeps the scopes of former groups: %d", got)
	}
}

func TestRefusedLogins(t *testing.T) {
	p, rigs := loginRigs(t)
	r := rigs[0]
	for name, c := range map[string]struct {
		edit func(*http.Request)
		want string
	}{
		"another state": {func(q *http.Request) {
			q.URL.RawQuery = strings.Replace(q.URL.RawQuery, "state=", "state=x", 1)
		}, "began in another browser"},
		"no cookie": {func(q *http.Request) { q.Header.Del("Cookie") }, "began in another browser"},
		"a forged cookie": {func(q *http.Request) {
			q.Header.Set("Cookie", loginCookie+"=e30")
		}, "began in another browser"},
		"an expired code": {func(*http.Request) { clear(p.Codes) }, "invalid_grant"},
		"a refusal of the provider": {func(q *http.Request) { q.URL.RawQuery += "&error=access_denied" },
			"access_denied"},
		"no mapped group": {func(*http.Request) { p.Claims["groups"] = []string{"others"} },
			"in no group that may use this cluster"},
		"another nonce": {func(*http.Request) { p.Claims["nonce"] = "x" },
			"belongs to another sign-in"},
		"another audience": {func(*http.Request) { p.Claims["nonce"] = nil; p.Claims["aud"] = "x" },
			"is not valid"},
	} {
		p.Claims = map[string]any{"sub": "1", "groups": []string{"ops"}}
		req := r.beginLogin()
		c.edit(req)
		if _, cookie, err := r.guard.FinishLogin(req); cookie != nil || err == nil ||
			!strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Local users sign in while the provider is down.
func TestProviderDown(t *testing.T) {
	p, rigs := loginRigs(t)
	r := rigs[0]
	p.Server.Close()
	if _, _, err := r.guard.BeginLogin(httptest.NewRequest("GET", "/", nil), "/ui/"); err == nil ||
		!strings.Contains(err.Error(), "sign in with a password") {
		t.Errorf("the provider is down: %v", err)
	}
	r.signIn("ann", "ann's password")
}
