package access

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCommandsAreListedOnce(t *testing.T) {
	listed := make(map[string]bool)
	for _, group := range commandTable() {
		for name := range strings.FieldsSeq(group.names) {
			if listed[name] {
				t.Errorf("%s is listed twice", name)
			}
			listed[name] = true
		}
	}
}

func TestTableRefusesFaultyRoutes(t *testing.T) {
	for want, routes := range map[string][]Route{
		"covers PATCH /pins/{hash};": {{Pattern: "GET /pins/{hash}"},
			{Pattern: "PATCH /pins/{hash}"}},
		"covers POST /api/v0/new/command;":  CommandRoutes([]string{"add", "new/command"}),
		"GET /toys: its row needs no scope": Row{On: "toys"}.For("GET /toys"),
		"GET /backup: it has two rows":      Row{Needs: Read}.For("GET /backup"),
	} {
		if _, err := NewTable(routes); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// No spelling of a route or command needs less than the others.
func TestNamesOfRoutes(t *testing.T) {
	n, err := NewTable(append(Row{Needs: Read}.For("GET /access/self", "POST /token"),
		Row{Needs: Admin}.For("GET /access/{rest...}", "POST /access/{rest...}")...))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		method, target string
		want           Scopes
	}{
		{"POST", "/api/v0/pin/ls", Read},
		{"POST", "/api/v0/pin/ls/", Read},
		{"POST", "/api/v0/pin/ls/bafy", Read},
		{"POST", "/api/v0/refs/local", Read},
		{"POST", "/api/v0/add?nocopy=false", Add},
		{"POST", "/api/v0/add?nocopy", Admin},
		{"POST", "/api/v0/add/?nocopy=true&to-files=/a", Admin},
		{"POST", "/api/v0/add/x?no%63opy=1", Admin},
		{"POST", "/api/v0/add?to-files=/a", Add | Pin},
		{"POST", "/api/v0/add?to-files=", Add | Pin},
		{"POST", "/api/v0/ping?arg=12D3KooWGC6TvWhfapngX6wvJHMYvKpDMXPb3ZnCZ6dMoaMtimQ5", Read},
		{"POST", "/api/v0/ping?arg=/p2p/12D3KooWGC6TvWhfapngX6wvJHMYvKpDMXPb3ZnCZ6dMoaMtimQ5", Read},
		{"POST", "/api/v0/ping?arg=%2Fip4%2F8.8.8.8%2Ftcp%2F1", Admin},
		{"POST", "/api/v0/ping?arg=x&arg=/dns/x/tcp/1", Admin},
		{"POST", "/api/v0/refs/bafy", Read},
		{"POST", "/api/v0/pin", Admin},
		{"POST", "/api/v0/", Admin},
		{"POST", "/api/v0", Admin},
		{"POST", "/api/v0/pin/../config/show", Admin},
		{"POST", "/api/v0/cat/../config/show", Admin},
		{"POST", "/api/v0/cat/%2e%2e/config/show", Admin},
		{"POST", "//api/v0/cat", Admin},
		{"POST", "/api/v0//cat", Admin},
		{"POST", "/api/v0/CAT", Admin},
		{"POST", "/api/v0/config", Admin},
		{"POST", "/api/v0/bootstrap/rm/all", Admin},
		{"POST", "/api/v0/swarm/filters", Read},
		{"POST", "/api/v0/swarm/filters/add", Admin},
		{"POST", "/api/v0/swarm%2Ffilters%2Fadd", Admin},
		{"POST", "/API/v0/cat", Admin},
		{"GET", "/health", Public},
		{"GET", "/healthz", Public},
		{"GET", "/readyz", Public},
		{"POST", "/readyz", Admin},
		{"GET", "/health/", Public},
		{"GET", "/health/../peers", Admin},
		{"GET", "/health%2F..%2Fpeers", Admin},
		{"POST", "/health", Admin},
		{"GET", "/health/graph", Read},
		{"GET", "/pins/x/", Read},
		{"GET", "/pins%2Fx", Read},
		{"POST", "/pins/recover", Pin},
		{"POST", "/pins/rebalance", Admin},
		{"GET", "/events", Read},
		{"POST", "/pins/ipfs/x/a/b", Pin},
		{"DELETE", "/pins/ipns/x", Pin},
		{"DELETE", "/peers/x", Admin},
		{"PATCH", "/pins/x", Admin},
		{"GET", "/access/self", Read},
		{"GET", "/access/tokens", Admin},
		{"GET", "/access/self/", Read},
		{"POST", "/access/self", Admin},
		{"GET", "/token", Admin},
		{"GET", "/", Admin},
		{"GET", "/nothing", Admin},
	} {
		if got, _ := n.Row(httptest.NewRequest(c.method, c.target, nil)); got.Needs != c.want {
			t.Errorf("%s %s needs %q, want %q", c.method, c.target, got.Needs, c.want)
		}
	}
}
