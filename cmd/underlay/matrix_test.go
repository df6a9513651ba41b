package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/accounts/accountstest"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/rest"
	"github.com/underlay/underlay/proxy/rpc"
	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

var updateMatrix = flag.Bool("update-matrix", false, "write testdata/access-matrix.md")

// matrix sends requests to a guard whose handler always succeeds.
type matrix struct {
	t        *testing.T
	guard    *accounts.Guard
	handler  http.Handler
	requests int
	passed   int // requests that reached the handler
}

const matrixAdmin = "the admin token of the matrix test"

func newMatrix(t *testing.T, routes []access.Route) *matrix {
	t.Helper()
	guard := accountstest.NewGuard(t, proxytest.NewNetwork().Join(t, "one"),
		accounts.Options{Settings: accounts.Settings{AdminToken: matrixAdmin}})
	testkit.Must(t, guard.UseRoutes(routes))
	m := &matrix{t: t, guard: guard}
	m.handler = guard.Wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		m.passed++
		w.WriteHeader(http.StatusNoContent)
	}), accounts.Private)
	return m
}

// forged returns headers that pretend another identity or address.
func forged() map[string]string {
	return map[string]string{
		"Host": "localhost", "Origin": "http://localhost", "Sec-Fetch-Site": "same-origin",
		"Referer":   "http://localhost/ui/",
		"Forwarded": "for=127.0.0.1;host=localhost", "X-Forwarded-For": "127.0.0.1",
		"X-Forwarded-Host": "localhost", "X-Forwarded-User": "admin",
		"X-Real-Ip": "127.0.0.1", "X-Forwarded-Uri": "/health", "X-Original-Url": "/health",
		"X-Http-Method-Override": "GET",
		"X-Underlay-Peer":        examplePeer, "X-Underlay-Account": "name=admin&pins=0&bytes=0",
	}
}

// send sends a request. Each has a new address, because wrong credentials are limited by address.
func (m *matrix) send(method, path, token, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	m.requests++
	r.RemoteAddr = fmt.Sprintf("10.%d.%d.%d:1", m.requests>>16&255, m.requests>>8&255, m.requests&255)
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	w := httptest.NewRecorder()
	m.handler.ServeHTTP(w, r)
	return w
}

// refuses reports whether a request is refused, also with forged headers.
func (m *matrix) refuses(c call, token string) bool {
	m.t.Helper()
	before := m.passed
	plain := m.send(c.method, c.path, token, "").Code
	r := httptest.NewRequest(c.method, c.path, nil)
	m.requests++
	r.RemoteAddr = fmt.Sprintf("10.%d.%d.%d:1", m.requests>>16&255, m.requests>>8&255, m.requests&255)
	for name, value := range forged() {
		r.Header.Set(name, value)
	}
	r.Host = "localhost"
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	w := httptest.NewRecorder()
	m.handler.ServeHTTP(w, r)
	if w.Code != plain {
		m.t.Errorf("%s: status %d, and %d with forged headers", c.name, plain, w.Code)
	}
	refused := plain == http.StatusUnauthorized || plain == http.StatusForbidden
	if refused && m.passed != before {
		m.t.Errorf("%s is refused, but reached the handler", c.name)
	}
	return refused
}

// make creates a token.
func (m *matrix) make(scopes, more string) (id, token string) {
	m.t.Helper()
	w := m.send("POST", "/access/tokens", matrixAdmin, `{"name": "matrix", "scopes": [`+scopes+
		`]`+more+`}`)
	var made struct{ ID, Token string }
	if err := json.Unmarshal(w.Body.Bytes(), &made); err != nil || w.Code != http.StatusCreated {
		m.t.Fatalf("make token: %d %s", w.Code, w.Body)
	}
	return made.ID, made.Token
}

// bad returns invalid credentials.
func (m *matrix) bad() map[string]string {
	m.t.Helper()
	revoked, revokedToken := m.make(`"admin"`, "")
	if w := m.send("DELETE", "/access/tokens/"+revoked, matrixAdmin,
		""); w.Code != http.StatusNoContent {
		m.t.Fatalf("revoke: %d %s", w.Code, w.Body)
	}
	_, expired := m.make(`"admin"`, `, "expires": "`+time.Now().Add(time.Second).UTC().Format(
		time.RFC3339Nano)+`"`)
	testkit.Eventually(m.t, proxytest.Timeout, "a token expires", func() bool {
		return m.send("GET", "/id", expired, "").Code == http.StatusUnauthorized
	})
	return map[string]string{
		"none": "", "wrong": "ul_" + strings.Repeat("0", 64), "expired": expired, "revoked": revokedToken,
	}
}

// call is a row of the matrix.
type call struct {
	name, method, path string
}

// matrixCalls returns all routes and commands.
func matrixCalls(d *daemon) (calls []call) {
	patterns := handled(d.features.routes())
	for _, route := range rest.Routes() {
		patterns = append(patterns, route.Pattern)
	}
	patterns = append(patterns, "GET /healthz", "GET /readyz", "GET /debug/pprof/{name}",
		"GET /debug/diag", "GET /metrics", "GET /metrics/history", "GET /debug/metrics/prometheus",
		"GET /webui", "POST /anything/else")
	for _, pattern := range patterns {
		pattern = strings.TrimSuffix(pattern, "{$}")
		method, path, _ := strings.Cut(pattern, " ")
		calls = append(calls, call{pattern, method, examplePath(path)})
	}
	slices.SortFunc(calls, func(a, b call) int {
		return cmp.Or(cmp.Compare(a.name[len(a.method):], b.name[len(b.method):]),
			cmp.Compare(a.method, b.method))
	})
	for _, name := range rpc.Commands() {
		calls = append(calls, call{name, "POST", "/api/v0/" + name})
	}
	return append(calls,
		call{"add` with `nocopy", "POST", "/api/v0/add?nocopy=true"}, call{"add` with `to-files", "POST",
			"/api/v0/add?to-files=/a"},
		call{"ping` with `/ip4/...", "POST", "/api/v0/ping?arg=/dns/a.example/tcp/1/p2p/" + examplePeer},
		call{"any/other", "POST", "/api/v0/any/other"})
}

const (
	exampleCid  = "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"
	examplePeer = "12D3KooWGC6TvWhfapngX6wvJHMYvKpDMXPb3ZnCZ6dMoaMtimQ5"
)

// examplePath returns a path that matches a pattern of the router.
func examplePath(pattern string) string {
	return strings.NewReplacer("{hash}", exampleCid, "{peer}", examplePeer, "{name}", "ping", "{id}",
		"x",
		"{keyType:ipfs|ipns|ipld}", "ipfs",
		"{path:.*}", exampleCid+"/a/b").Replace(pattern)
}

// The test sends each route and command with each scope, without a credential, and with invalid
// ones. testdata/access-matrix.md has the results. -update-matrix writes it.
func TestAccessMatrix(t *testing.T) {
	d := openDaemon(t)
	m := newMatrix(t, d.routes())
	bad := m.bad()
	scopes := []struct{ name, json string }{
		{"read", `"read"`}, {"pin", `"pin"`}, {"add", `"add"`}, {"pin+add", `"pin", "add"`},
		{"admin", `"admin"`},
	}
	tokens := make([]string, len(scopes))
	for i, s := range scopes {
		_, tokens[i] = m.make(s.json, "")
	}
	var page strings.Builder
	apart := newMatrix(t, d.routes())
	apart.guard.Use(accounts.Settings{AdminToken: matrixAdmin, Tenants: true})
	_, tenant := apart.make(`"pin", "add"`, "")
	page.WriteString(thingsTable() + "\n## Routes and commands\n\n" +
		"| request | read | pin | add | pin, add | admin | tenant | acts on | the peer also |\n" +
		"|---|---|---|---|---|---|---|---|---|\n")
	for _, c := range matrixCalls(d) {
		free := strings.Contains(c.path, "/ui/sign-in") || slices.Contains([]string{"GET /health",
			"GET /healthz", "GET /readyz", "GET /ui/static/{name}"}, c.name)
		for name, token := range bad {
			if m.refuses(c, token) == free {
				t.Errorf("%s, credential %s: refused is %t", c.name, name, !free)
			}
		}
		row := "| `" + strings.ReplaceAll(c.name, "|", `\|`) + "` |"
		for i := range scopes {
			row += m.cell(c, tokens[i])
		}
		row += apart.cell(c, tenant)
		says, _ := m.guard.Row(httptest.NewRequest(c.method, c.path, nil))
		if says.Shared {
			says.On += " of all"
		}
		page.WriteString(row + " " + says.On + " | " + says.Does + " |\n")
	}
	docs.Generated(t, "testdata/access-matrix.md", page.String(), *updateMatrix,
		"go test ./cmd/underlay -run TestAccessMatrix -update-matrix")
}

// thingsTable asks the rule of ownership about every kind of thing, owner and caller.
func thingsTable() string {
	table := "\n## Things\n\n| thing | owner | an account may | a tenant may | `admin` may |\n" +
		"|---|---|---|---|---|\n"
	const own, other, operator = "the caller", "another account", ""
	for _, thing := range []struct {
		name   string
		kind   authz.ResourceKind
		owners []string
	}{
		{"pin", authz.KindPin, []string{own, other, operator}},
		{"claim, request", authz.KindClaim, []string{own, other, operator, authz.Anybody}},
		{"key, name", authz.KindKey, []string{own, other, operator}},
		{"files", authz.KindFile, []string{own, other, authz.Anybody}},
		{"event", authz.KindEvent, []string{own, other, operator}},
	} {
		for _, owner := range thing.owners {
			table += "| " + thing.name + " | " + cmp.Or(owner, "the operator") + " |"
			for _, who := range []authz.Owner{{Name: own, Confined: true},
				{Name: own, Confined: true, Tenant: true}, {Name: own}} {
				if who.May(authz.See, thing.kind, owner) {
					table += " see"
				}
				if thing.kind != authz.KindEvent && who.May(authz.Change, thing.kind, owner) {
					table += ", change"
				}
				table += " |"
			}
			table += "\n"
		}
	}
	return table
}

// cell returns the result of one request with one token.
func (m *matrix) cell(c call, token string) string {
	if c.name != "POST /token" { // the guard itself answers it
		m.refuses(c, token)
	}
	w := m.send(c.method, c.path, token, "")
	switch {
	case w.Code == http.StatusUnauthorized:
		m.t.Errorf("%s: unknown credential: %s", c.name, w.Body)
	case w.Code != http.StatusForbidden, c.name == "POST /token":
		// It is refused for another reason.
		return " yes |"
	case !strings.Contains(w.Body.String(), "lacks the scope"):
		m.t.Errorf("%s: the refusal names no scope: %s", c.name, w.Body)
	}
	return " |"
}
