package gateway

import (
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
	"github.com/prometheus/client_golang/prometheus"
)

// New options apply at once, also on open connections. Invalid options change nothing. The metrics
// are those of the current cache.
func TestOptionsAreReplaced(t *testing.T) {
	node := newNode(t, false, nil)
	page := add(t, node, files.NewBytesFile([]byte("a page"))).String()
	metrics := prometheus.NewRegistry()
	g := start(t, Options{Node: node, Metrics: metrics})
	long := g.url + page + "?" + strings.Repeat("q", 1000)
	expect := func(when string, want int) {
		t.Helper()
		if got := ask(t, "GET", long); got.StatusCode != want {
			t.Errorf("%s: status %d, want %d", when, got.StatusCode, want)
		}
	}
	expect("before", 200)
	if _, err := g.Replace(complete(Options{Node: node, Metrics: metrics,
		LandingPage: "/absent/page.html"})); err == nil {
		t.Error("missing landing page: no error")
	}
	for range 3 {
		ask(t, "GET", g.url+page)
	}
	if cacheHits(t, metrics) == 0 {
		t.Error("no cache hits after refused options")
	}
	use, err := g.Replace(complete(Options{Node: node, Metrics: metrics,
		Limits: Limits{MaxPathLength: 500}}))
	if err != nil {
		t.Fatal(err)
	}
	expect("prepared", 200)
	use()
	expect("in use", 414)
	for range 3 {
		ask(t, "GET", g.url+page)
	}
	if cacheHits(t, metrics) == 0 {
		t.Error("no hits of the current cache")
	}
}

func cacheHits(t *testing.T, metrics *prometheus.Registry) (hits float64) {
	t.Helper()
	found, err := metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range found {
		if family.GetName() == "underlay_gateway_cache_hits_total" {
			for _, m := range family.GetMetric() {
				hits += m.GetCounter().GetValue()
			}
		}
	}
	return hits
}
