package accounts

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/test/testkit/oidctest"
)

// tryLogin signs in a member of ops with some settings, and follows all redirects to the provider.
func tryLogin(t *testing.T, p *oidctest.Provider, edit func(*OIDC)) (*rig, error) {
	t.Helper()
	p.Claims = oidctest.Claims{"sub": "1", "groups": "ops"}
	r := newRigs(t, 1, func(o *Options) {
		o.OIDC = OIDC{Issuer: p.Server.URL, ClientID: p.ClientID, ClientSecret: oidctest.Secret,
			GroupsClaim: "groups", Groups: map[string]access.Scopes{"ops": access.Admin}}
		edit(&o.OIDC)
	})[0]
	next, set, err := r.guard.BeginLogin(httptest.NewRequest("GET", "http://cluster.example/", nil),
		"/ui/files")
	for err == nil && next != "/ui/files" {
		if len(p.Requested) > 2 {
			t.Fatalf("the browser is in a loop: %q", p.Requested)
		}
		next, set, err = r.guard.FinishLogin(r.visitProvider(next, set))
	}
	return r, err
}

func TestRequestedScopes(t *testing.T) {
	const plain, withGroups = "openid profile email", "openid profile email groups"
	noProfile := oidctest.Dex()
	noProfile.Accepted = []string{"openid"}
	for name, c := range map[string]struct {
		product       oidctest.Product
		setting, want []string
		refused       bool
	}{
		"no list":             {oidctest.Product{}, nil, []string{plain}, false},
		"not listed":          {oidctest.Google(), nil, []string{plain}, false},
		"listed":              {oidctest.Dex(), nil, []string{withGroups}, false},
		"listed but rejected": {oidctest.Keycloak("groups"), nil, []string{withGroups, plain}, false},
		"rejected twice":      {noProfile, nil, []string{withGroups, plain}, true},
		"a setting":           {oidctest.Dex(), []string{"email"}, []string{"openid email"}, false},
		"a setting with openid": {oidctest.Dex(), []string{"openid", "groups"},
			[]string{"openid groups"}, false},
		"a rejected setting": {oidctest.Keycloak("groups"), []string{"groups"},
			[]string{"openid groups"}, true},
	} {
		p := oidctest.New(t, "", c.product)
		_, err := tryLogin(t, p, func(o *OIDC) { o.RequestScopes = c.setting })
		if !slices.Equal(p.Requested, c.want) || (err != nil) != c.refused {
			t.Errorf("%s: requested %q, want %q: %v", name, p.Requested, c.want, err)
		}
	}
}

// The person and the log get the provider's own error, and a remedy.
func TestErrorsOfTheProvider(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*oidctest.Provider, *OIDC)
		says []string // nil: no error
	}{
		"a rejected scope": {func(p *oidctest.Provider, o *OIDC) {
			p.Product, o.RequestScopes = oidctest.OktaCustom(), []string{"groups"}
		}, []string{"invalid_scope", "cannot grant openid groups", "access.oidc.request_scopes"}},
		"a scope that Entra rejects": {func(p *oidctest.Provider, o *OIDC) {
			p.Product, o.RequestScopes = oidctest.Entra("roles"), []string{"groups"}
		}, []string{"invalid_client", "cannot grant openid groups", "request_scopes"}},
		"a wrong secret": {func(_ *oidctest.Provider, o *OIDC) { o.ClientSecret = "old" },
			[]string{"invalid_client", "wrong client or secret", "client_secret_file"}},
		"the secret only in the body": {func(p *oidctest.Provider, _ *OIDC) { p.SecretInBody = true },
			nil},
		"an error that uses up the code": {func(p *oidctest.Provider, _ *OIDC) {
			p.TokenError = oidctest.Claims{"error": "server_error",
				"error_description": "too many groups\n" + strings.Repeat("x", 9999)}
		}, []string{"server_error", "too many groups", "administrator"}},
		"another spelling of the issuer": {func(p *oidctest.Provider, _ *OIDC) { p.Issuer += "/" },
			[]string{"calls its issuer", "access.oidc.issuer to that exact text"}},
		"all Entra tenants": {func(p *oidctest.Provider, _ *OIDC) { p.Issuer += "/{tenantid}/v2.0" },
			[]string{"{tenantid}", "the ID of one tenant"}},
		"a wrong realm": {func(_ *oidctest.Provider, o *OIDC) { o.Issuer += "/realms/x" },
			[]string{"404", "access.oidc.issuer"}},
	} {
		p := newIDP(t)
		r, err := tryLogin(t, p, func(o *OIDC) { c.edit(p, o) })
		if (err == nil) != (c.says == nil) {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, want := range c.says {
			if text := err.Error(); !strings.Contains(text, want) || len(text) > 2*maxShownError ||
				strings.Contains(text, "\n") || !strings.Contains(r.log.String(), want) {
				t.Errorf("%s: want %q in the error %q and the log %s", name, want, text, r.log)
			}
		}
	}
}

func TestRefusedLoginsCannotFloodTheLog(t *testing.T) {
	_, rigs := loginRigs(t)
	r, now := rigs[0], time.Now()
	r.guard.attempts = newAttemptLimiter(func() time.Time { return now })
	for range 2 * attemptBurst {
		if _, _, err := r.guard.FinishLogin(httptest.NewRequest("GET", ReturnPath, nil)); err == nil {
			t.Fatal("signed in")
		}
	}
	if lines := strings.Count(r.log.String(), "refused a sign-in"); lines != attemptBurst {
		t.Errorf("the log has %d refusals, want %d", lines, attemptBurst)
	}
	r.logIn()
	r.signIn("ann", "ann's password")
}
