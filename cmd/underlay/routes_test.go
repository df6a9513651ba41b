package main

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/gorilla/mux"

	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/rest"
	"github.com/underlay/underlay/test/testkit"
)

// handled returns the patterns of the routes that have a handler.
func handled(routes []access.Route) (patterns []string) {
	for _, route := range routes {
		if route.Handle != nil {
			patterns = append(patterns, route.Pattern)
		}
	}
	return patterns
}

// restPatterns returns the patterns of the REST API, in the order in which its router tries them.
func restPatterns(d *daemon) (patterns []string) {
	for _, route := range rest.Routes() {
		patterns = append(patterns, route.Pattern)
	}
	return append(patterns, handled(d.features.restRoutes())...)
}

// docs/reference/openapi.yaml describes exactly the routes that IPFS Cluster does not have.
func TestRoutesAreDescribed(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromFile("../../docs/reference/openapi.yaml")
	testkit.Must(t, err)
	stock := []string{
		"GET /id", "GET /version", "GET /peers", "POST /peers", "DELETE /peers/{peer}", "POST /add",
		"GET /allocations/{hash}", "POST /pins/{hash}/recover", "POST /pins/recover", "GET /pins/{hash}",
		"POST /pins/{hash}",
		"DELETE /pins/{hash}", "POST /pins/{keyType:ipfs|ipns|ipld}/{path:.*}",
		"DELETE /pins/{keyType:ipfs|ipns|ipld}/{path:.*}",
		"POST /ipfs/gc", "GET /health/graph", "GET /health/alerts", "GET /health/bandwidth",
		"GET /health",
		"GET /monitor/metrics/{name}", "GET /monitor/metrics",
	}
	described := make(map[string]bool)
	for path, item := range doc.Paths.Map() {
		// Other handlers answer these.
		if strings.HasPrefix(path, "/access/") || strings.HasPrefix(path, "/psa/") ||
			path == "/healthz" || path == "/readyz" {
			continue
		}
		for method := range item.Operations() {
			described[method+" "+path] = true
		}
	}
	for _, route := range restPatterns(openDaemon(t)) {
		if !described[route] && !slices.Contains(stock, route) {
			t.Errorf("%s is not described in docs/reference/openapi.yaml", route)
		}
		delete(described, route)
	}
	for route := range described {
		t.Errorf("%s is described, but does not exist", route)
	}
}

// The router of the REST API and the access table parse paths in the same way.
func TestRouterAndTableAgree(t *testing.T) {
	d := openDaemon(t)
	guard := d.guard
	router, needs := mux.NewRouter(), make(map[string]access.Scopes)
	for _, r := range restPatterns(d) {
		method, pattern, _ := strings.Cut(r, " ")
		router.Methods(method).Path(pattern).Handler(http.NotFoundHandler()).Name(r)
		row, known := guard.Row(httptest.NewRequest(method, examplePath(pattern), nil))
		if !known {
			t.Errorf("%s has no access row", r)
		}
		needs[r] = row.Needs
	}
	words := []string{"", "pins", "recover", "ipfs", "gc", "health", "graph", "id", "peers", "backup",
		"..", ".", "a%2Fb", "%2e%2e", exampleCid, "monitor", "metrics"}
	for _, method := range []string{"GET", "HEAD", "POST", "DELETE"} {
		for _, one := range words {
			for _, two := range words {
				for _, three := range words {
					req := httptest.NewRequest(method, "/"+one+"/"+two+"/"+three, nil)
					var match mux.RouteMatch
					if !router.Match(req, &match) || match.Route == nil || match.Route.GetName() == "" {
						continue
					}
					want := needs[match.Route.GetName()]
					if row, _ := guard.Row(req); row.Needs != want && row.Needs != access.Admin {
						t.Errorf("%s %s is routed to %s and needs %q, not %q", method, req.URL, match.Route.GetName(),
							row.Needs, want)
					}
				}
			}
		}
	}
}
