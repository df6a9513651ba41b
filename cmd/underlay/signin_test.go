package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/accounts/accountstest"
	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/oidctest"
)

// recipes returns the settings on the page about the sign-in, by provider. A row of its table
// replaces values of the example.
func recipes(t *testing.T) map[string]config.OIDC {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "operate", "sign-in.md"))
	testkit.Must(t, err)
	all := make(map[string]config.OIDC)
	example := regexp.MustCompile(`(?m)^ +access:\n(?: .*\n)+`).FindString(string(page))
	_, table, _ := strings.Cut(string(page), "|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	for row := range strings.Lines(table) {
		cells := strings.Split(row, "|")
		provider, settings := strings.TrimSpace(cells[1]), example
		for i, key := range []string{"issuer", "groups_claim", "groups"} {
			if value := strings.Trim(cells[i+2], " `"); value != "" {
				settings = regexp.MustCompile(key+": .*").ReplaceAllString(settings, key+": "+value)
			}
		}
		dir := testkit.TempTree(t, map[string]string{"underlay.yaml": settings})
		conf, err := config.Load(config.LoadOptions{File: filepath.Join(dir, "underlay.yaml"),
			Getenv: func(name string) (string, bool) { return dir, name == "HOME" }})
		if err != nil {
			t.Fatalf("%s: %v", provider, err)
		}
		all[provider] = conf.Access.OIDC
	}
	return all
}

// serveSignIn serves the console with a recipe's settings and another issuer. It returns the URL.
func serveSignIn(t *testing.T, conf config.OIDC, issuer string) string {
	t.Helper()
	return serveSignInWith(t, conf, issuer, slog.New(slog.DiscardHandler))
}

// serveSignInWith is serveSignIn with a logger for the console.
func serveSignInWith(t *testing.T, conf config.OIDC, issuer string, logger *slog.Logger) string {
	t.Helper()
	conf.Issuer, conf.ClientSecretFile = issuer, filepath.Join(t.TempDir(), "secret")
	testkit.Must(t, os.WriteFile(conf.ClientSecretFile, []byte(oidctest.Secret), 0o600))
	provider, err := oidcOptions(conf)
	testkit.Must(t, err)
	guard := accountstest.NewGuard(t, proxytest.NewNetwork().Join(t, "one"),
		accounts.Options{Settings: accounts.Settings{AdminToken: matrixAdmin}, OIDC: provider})
	pages := console.New(console.Sources{Options: console.Options{Sessions: guard,
		Logger:   logger,
		Overview: func(context.Context) (api.Overview, error) { return api.Overview{}, nil }}})
	testkit.Must(t, guard.UseRoutes(append(guard.Feature().Routes, pages.Feature().Routes...)))
	server := httptest.NewServer(guard.Wrap(pages, accounts.Private))
	t.Cleanup(server.Close)
	return server.URL
}

// signIn follows the console's link to the provider in a new browser. If there is a form, it posts
// it to the provider's page. It returns the scopes of the session, or else the refusal.
func signIn(t *testing.T, base string, form url.Values) string {
	t.Helper()
	const wanted = "/ui/wanted"
	jar, _ := cookiejar.New(nil) // never fails
	browser := http.Client{Jar: jar, CheckRedirect: func(r *http.Request, via []*http.Request) error {
		if r.URL.Path == wanted || len(via) > 10 {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	read := func(resp *http.Response, err error) (*http.Response, []byte) {
		testkit.Must(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		testkit.Must(t, err)
		return resp, body
	}
	resp, page := read(browser.Get(base + accounts.SignInPath + "/provider?next=" + wanted))
	if form != nil {
		resp, page = read(browser.PostForm(resp.Request.URL.String(), form))
	}
	var self api.Self
	if _, body := read(browser.Get(base + "/access/self")); json.Unmarshal(body, &self) != nil {
		t.Fatalf("the session is %s", body)
	}
	fault := regexp.MustCompile(`id="fault">([^<]*)</p>`).FindSubmatch(page)
	if fault != nil && len(self.Scopes) == 0 {
		return html.UnescapeString(string(fault[1]))
	}
	if resp.Header.Get("Location") != wanted {
		t.Fatalf("the sign-in ends with %s: %s", resp.Status, page)
	}
	return strings.Join(self.Scopes, " ")
}

// The scopes of the groups in the recipes, as the API lists them.
const operatorScopes, editorScopes = "read pin add admin", "read pin add"

// signInCase is a person, with the scopes that they get or a part of their refusal.
type signInCase struct {
	oidctest.Person
	want string
}

func (c signInCase) check(t *testing.T, got string) {
	t.Helper()
	if admitted := c.want == operatorScopes || c.want == editorScopes; admitted && got != c.want ||
		!strings.Contains(got, c.want) {
		t.Errorf("%+v: got %q", c, got)
	}
}

func inGroups(want string, groups ...string) signInCase {
	return signInCase{oidctest.Person{Groups: groups}, want}
}

// staff returns the sign-in cases of a recipe with two groups.
func staff(operators, editors string, more ...signInCase) []signInCase {
	return append(more, inGroups(operatorScopes, "everyone", operators),
		inGroups(editorScopes, editors), inGroups(`has "<b>others".`, "<b>others"),
		inGroups("The provider sent no claim"))
}

// Each recipe admits the right people at a provider that behaves as its vendor describes.
func TestSignInRecipes(t *testing.T) {
	const groupID = "OBJECT-ID-1"
	named, many := staff("operators", "editors"), strings.Fields(strings.Repeat("x ", 200))
	tests := map[string]struct {
		product oidctest.Product
		people  []signInCase
	}{
		"Dex":                 {oidctest.Dex(), named},
		"Okta, org server":    {oidctest.OktaOrg(), named},
		"Okta, custom server": {oidctest.OktaCustom(), named},
		"Entra, app roles":    {oidctest.Entra("roles"), named},
		"Entra, groups": {oidctest.Entra("groups"), staff(groupID, "OBJECT-ID-2",
			inGroups("more than 200 groups", append(many, groupID)...))},
		"Google, a Workspace": {oidctest.Google(), []signInCase{
			{oidctest.Person{Domain: "example.org"}, editorScopes},
			{oidctest.Person{Domain: "example.net"}, `has "example.net"`},
			{oidctest.Person{Email: "eve@example.org"}, `no claim "hd"`}}},
		"Google, addresses": {oidctest.Google(), []signInCase{
			{oidctest.Person{Email: "ann@example.org", Domain: "example.org"}, operatorScopes},
			{oidctest.Person{Email: "eve@example.org", Domain: "example.org"}, `has "eve@example.org"`},
			{oidctest.Person{Email: "ann@example.org", Unverified: true}, "not verified"}}},
		"Keycloak, groups": {oidctest.Keycloak("groups"), staff("/operators", "/web/editors",
			inGroups(`has "/interns/operators"`, "/interns/operators"))},
		"Keycloak, realm roles":  {oidctest.Keycloak("realm_access", "roles"), named},
		"Keycloak, client roles": {oidctest.Keycloak("resource_access", "underlay", "roles"), named},
	}
	all := recipes(t)
	if len(all) != len(tests) {
		t.Errorf("the page has %d recipes, and this test %d", len(all), len(tests))
	}
	for provider, c := range tests {
		t.Run(provider, func(t *testing.T) {
			conf := all[provider]
			issuer, err := url.Parse(conf.Issuer)
			if err != nil || conf.Issuer == "" {
				t.Fatalf("the recipe has the issuer %q: %v", conf.Issuer, err)
			}
			p := oidctest.New(t, issuer.Path, c.product)
			p.ClientID = conf.ClientID
			base := serveSignIn(t, conf, p.Issuer)
			for i, v := range c.people {
				p.Person = v.Person
				p.Person.Subject, p.Person.Email = fmt.Sprint(i), cmp.Or(v.Email, "kim@example.org")
				v.check(t, signIn(t, base, nil))
			}
		})
	}
}

func TestRequestScopesReachTheProvider(t *testing.T) {
	p, conf := oidctest.New(t, "", oidctest.Dex()), recipes(t)["Dex"]
	p.Person = oidctest.Person{Subject: "1", Groups: []string{"operators"}}
	conf.RequestScopes = []string{"email"}
	inGroups(`no claim "groups" for the scopes "openid", "email".`).check(t,
		signIn(t, serveSignIn(t, conf, p.Issuer), nil))
}

// Anybody can repeat a sign-in while the provider fails. Only the guard logs it, within a limit.
func TestFailureOfTheProviderIsLoggedOnce(t *testing.T) {
	for step, fail := range map[string]func(*oidctest.Provider){
		"discovery document": func(p *oidctest.Provider) { p.Server.Close() },
		"UserInfo":           func(p *oidctest.Provider) { p.UserInfo = http.NotFound },
	} {
		p := oidctest.New(t, "", oidctest.OktaOrg())
		p.Person.Subject = "1"
		fail(p)
		var log strings.Builder
		base := serveSignInWith(t, recipes(t)["Dex"], p.Issuer, slog.New(slog.NewTextHandler(&log, nil)))
		inGroups(step).check(t, signIn(t, base, nil))
		if log.Len() > 0 {
			t.Errorf("%s: the console has logged %s", step, log.String())
		}
	}
}
