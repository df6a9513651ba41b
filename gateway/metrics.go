package gateway

import (
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/underlay/underlay/gateway/limits"
)

// newRefusals returns the refusal counters. They survive a change of options.
func newRefusals() *prometheus.CounterVec {
	byKind := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "underlay_gateway_refusals_total",
		Help: "Requests that a limit of the gateway has refused or ended, by limit.",
	}, []string{"kind"})
	for _, kind := range limits.Kinds() {
		byKind.WithLabelValues(string(kind))
	}
	return byKind
}

// collector reads the metrics of an open gateway.
type collector struct{ *Gateway }

// Describe implements prometheus.Collector.
func (c collector) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, to) }

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	const counter, gauge = prometheus.CounterValue, prometheus.GaugeValue
	var labels prometheus.Labels
	send := func(name string, kind prometheus.ValueType, value uint64, help string) {
		to <- prometheus.MustNewConstMetric(
			prometheus.NewDesc("underlay_gateway_"+name, help, nil, labels), kind, float64(value))
	}
	now := c.active.Load()
	c.refusals.Collect(to)
	send("denials_total", counter, now.Policy.Refusals(),
		"Paths, names and blocks that the gateway has not served because a denylist denies them.")
	send("denylist_faults", gauge, uint64(now.Policy.Faults()),
		"Invalid lines of denylists, and denylists that cannot be read.")
	for kind, f := range now.cache.Stats() {
		labels = prometheus.Labels{"kind": kind}
		send("cache_hits_total", counter, f.Hits, "Cache hits.")
		send("cache_misses_total", counter, f.Misses, "Cache misses.")
		send("cache_evictions_total", counter, f.Evictions, "Entries evicted to make room.")
		send("cache_bytes", gauge, f.Bytes, "Memory in use.")
		send("cache_entries", gauge, f.Entries, "Approximate number of entries.")
	}
}

// Route returns the route of a request for metrics: the kind of path, or subdomain if the host name
// has the content.
func Route(r *http.Request) string {
	switch path := r.URL.Path; {
	case isContentHost(r.Host):
		return "subdomain"
	case strings.HasPrefix(path, "/ipfs/"):
		return "/ipfs/"
	case strings.HasPrefix(path, "/ipns/"):
		return "/ipns/"
	case path == "/healthz" || path == "/readyz":
		return path
	}
	return "other"
}
