package sites_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

func TestRoutes(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	mux := http.NewServeMux()
	for _, route := range p.sites.Feature().Routes {
		mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := route.Handle(w, r); err != nil {
				fault.WriteREST(w, fault.Status(err), err)
			}
		})
	}
	content := `{"cid":"` + p.content("first") + `"}`
	for _, c := range []struct {
		request, body string
		status        int
		contains      string
	}{
		{"GET /names", "", 200, "[]"},
		{"GET /history/names", "", 200, "[]"},
		{"POST /names/site", `{"title":"Shop"}`, 404, "no published name"},
		{"POST /names/My%20Site", content, 400, "such as my-site"},
		{"POST /names/site", content, 200, `"url":"https://site.sites.test/"`},
		{"POST /names/blog", content, 200, `"label":"blog"`},
		{"POST /names/site", `{"titel":"Shop"}`, 400, "titel"},
		{"POST /names/site", `{"title":`, 400, ""},
		{"GET /names/site/domains", "", 200, "[]"},
		{"POST /names/site", `{"hosts":["shop.test"]}`, 200, `"hosts":["shop.test"]`},
		{"GET /names/site/domains", "", 200, `"state":"no_record"`},
		{"GET /names/shop.test", "", 200, `"label":"site"`},
		{"GET /names", "", 200, `[{"label":"blog"`},
		{"GET /names/blog/history?limit=1", "", 200, `"did":"published","title":"blog"`},
		{"GET /history/names?limit=1", "", 200, `"undo":{"hosts":[]}}]`},
		{"GET /history/names?limit=0", "", 400, "limit"},
		{"DELETE /names/site", "", 204, ""},
		{"DELETE /names/site", "", 404, ""},
		{"GET /names/site", "", 404, ""},
		{"GET /names/site/history", "", 404, ""},
		{"GET /names/site/domains", "", 404, ""},
	} {
		method, target, _ := strings.Cut(c.request, " ")
		got := httptest.NewRecorder()
		mux.ServeHTTP(got,
			httptest.NewRequestWithContext(p.admin, method, target, strings.NewReader(c.body)))
		if got.Code != c.status || !strings.Contains(got.Body.String(), c.contains) {
			t.Errorf("%s %s: %d %s, want %d with %s", c.request, c.body, got.Code, got.Body, c.status,
				c.contains)
		}
	}
}

// The gateway tells a domain check which name it serves, and passes on other requests.
func TestGatewayAnswersDomainChecks(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	n := p.change(p.admin, "site",
		api.NameRequest{Cid: p.content("a"), Hosts: &[]string{"shop.test"}})
	gateway := p.sites.Wrap(http.NotFoundHandler())
	for url, answers := range map[string]bool{
		"http://shop.test/.well-known/underlay-name":  true,
		"http://other.test/.well-known/underlay-name": false,
		"http://shop.test/":                           false,
	} {
		got := httptest.NewRecorder()
		gateway.ServeHTTP(got, httptest.NewRequest(http.MethodGet, url, nil))
		if answers != (got.Body.String() == n.IPNS) || answers == (got.Code == http.StatusNotFound) {
			t.Errorf("%s: %d %s", url, got.Code, got.Body)
		}
	}
}

// The audit log has an export when its response is complete. No cache may keep that response.
func TestExportIsAudited(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	p.change(p.alice, "site", api.NameRequest{Cid: p.content("a")})
	routes := p.sites.Feature().Routes
	route := routes[slices.IndexFunc(routes,
		func(r access.Route) bool { return r.Pattern == "POST /names/{name}/export" })]
	ctx := access.WithCaller(p.alice, accounts.Identity{Kind: accounts.KindToken})
	r := httptest.NewRequestWithContext(authz.WithAction(ctx, new(authz.Action)),
		http.MethodPost, "/", nil)
	r.SetPathValue("name", "site")
	got := httptest.NewRecorder()
	p.check(route.Handle(got, r))
	if caching := got.Header().Get("Cache-Control"); caching != "no-store" {
		t.Errorf("the key may be cached: %q", caching)
	}
	entries, err := p.Audit().Entries(p.admin, api.AuditQuery{Limit: 1, NoPins: true})
	if err != nil || len(entries) != 1 ||
		!strings.HasPrefix(entries[0].Detail, "export the key site") {
		t.Errorf("the audit log ends with %+v, %v", entries, err)
	}
}
