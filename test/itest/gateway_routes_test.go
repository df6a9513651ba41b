package itest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// The gateway's port serves no route of the private APIs and no debug information.
func TestPrivateRoutesAreNotOnTheGateway(t *testing.T) {
	t.Parallel()
	page := testkit.ReadFile(t, "../../cmd/underlay/testdata/access-matrix.md")
	x := StartTarget(t)
	routes := []string{"GET /debug/pprof/", "GET /debug/pprof/goroutine", "GET /debug/vars",
		"GET /debug/metrics/prometheus", "GET /metrics",
		"GET /debug/stack", "GET /psa/pins", "POST /psa/pins", "POST /node", "GET /node", "GET /webui",
		"GET /version", "POST /", "GET /api/v0", "POST /logs"}
	for line := range strings.Lines(string(page)) {
		name, _, ok := strings.Cut(strings.TrimPrefix(line, "| `"), "`")
		switch {
		case !ok || !strings.HasPrefix(line, "| `"):
		case strings.Contains(name, " "):
			routes = append(routes, name, strings.Replace(name, " /", " /psa/", 1))
		default:
			routes = append(routes, "POST /api/v0/"+name, "GET /api/v0/"+name)
		}
	}
	if len(routes) < 300 {
		t.Fatalf("access-matrix.md: found %d routes, want at least 300; its format may have changed",
			len(routes))
	}
	for _, route := range routes {
		// The gateway has routes of these names too.
		if route == "GET /healthz" || route == "GET /readyz" {
			continue
		}
		method, path, _ := strings.Cut(route, " ")
		path = strings.NewReplacer("{", "", "}", "", `\|`, "", ":", "", "*", "", ".", "").Replace(path)
		_, err := x.Do(method, x.Gateway+path)
		code, refused := asStatus(err)
		if !refused || code != http.StatusNotFound && code != http.StatusMethodNotAllowed &&
			code != http.StatusBadRequest {
			t.Errorf("%s at the gateway: status %d, %v, want 400, 404 or 405", route, code, err)
		}
	}
	x.request(1)
}
