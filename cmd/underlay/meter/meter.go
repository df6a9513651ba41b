// Package meter has the Prometheus metrics of a peer.
//
// The components count frequent events themselves, and collectors read these counters at each
// scrape (series.go). Only durations and requests are observed as they happen.
// Each Meter has its own registry, so several peers can run in one process. Start at [New].
package meter

import (
	"cmp"
	"log/slog"
	"math"
	"net/http"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/metrics"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/access"
)

// Meter has the metrics of a peer. It is created before the components that it measures.
type Meter struct {
	Registry  *prometheus.Registry // for components with their own metrics
	Boxo      *prometheus.Registry // for the gateway's metrics with boxo's names
	Consensus consensus.Observers  // record consensus timings
	// History keeps some metrics for an hour, for the console. Its Serve must run.
	History *metrics.History
	// Loops is for the background work of the peer; see loops.WithSet.
	Loops loops.Set

	requests *metrics.Requests
	writes   *prometheus.CounterVec
	costs    *prometheus.Registry // a small part of Registry
	// unsampled has the series that History does not need. An idle peer never gathers them.
	unsampled *prometheus.Registry
	// ofAccounts has the series that name resources of accounts. Tenants do not see them.
	ofAccounts *prometheus.Registry
	sampling   syncs.Gate // owns the goroutines of the collectors that read a disk
}

// New returns a meter for this version of the program.
func New(version string) *Meter {
	own, unsampled := prometheus.NewRegistry(), prometheus.NewRegistry()
	m := &Meter{Registry: own, Boxo: prometheus.NewRegistry(), Consensus: observers(own),
		History: metrics.NewHistory(own, historyLines()...), requests: metrics.NewRequests(own),
		unsampled: unsampled, writes: newWrites(unsampled),
		costs: prometheus.NewRegistry(), ofAccounts: prometheus.NewRegistry()}
	revision := "unknown"
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, s := range build.Settings {
			if s.Key == "vcs.revision" {
				revision = s.Value
			}
		}
	}
	own.MustRegister(
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		collector(func(to sink) {
			to.gauge("underlay_build_info", 1, "Always 1, with the version of the program as labels.",
				"version", version, "revision", revision, "go_version", runtime.Version())
			// Lets Prometheus detect clock skew, which affects the expiry of credentials and pins.
			to.gauge("underlay_time_seconds", float64(time.Now().UnixMilli())/1000,
				"This peer's clock, in seconds since 1970.")
		}))
	unsampled.MustRegister(collector(func(to sink) { to.loops(m.Loops.States()) }))
	m.requests.Expect(apiREST, "/backup", http.MethodGet) // shows 0 before the first backup
	return m
}

// observers returns the consensus histograms, which must be updated on each event.
func observers(to prometheus.Registerer) consensus.Observers {
	histogram := func(name, help string, buckets ...float64) func(float64) {
		h := prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets})
		to.MustRegister(h)
		return h.Observe
	}
	quick := []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 20}
	return consensus.Observers{
		Commit: histogram("underlay_raft_commit_duration_seconds",
			"Time until a change of the replicated state is committed and applied on the leader, "+
				"including the time in the queue.", quick...),
		Batch: histogram("underlay_raft_entry_operations", "Operations in one log entry.",
			1, 2, 4, 8, 16, 32, 64, 128, 256, 512),
		Log: histogram("underlay_raft_log_write_duration_seconds",
			"Time to write entries to the log and sync them.", quick...),
		Snapshot: histogram("underlay_raft_snapshot_duration_seconds",
			"Time to write a snapshot, this peer's own or one from the leader.",
			.01, .1, .5, 1, 5, 15, 60, 300),
	}
}

// Watch adds the metrics of a peer. It may be called once.
func (m *Meter) Watch(p *peer.Peer) {
	m.Registry.MustRegister(collector(func(to sink) { to.volumes(p.SickVolumes()) }))
	m.Registry.MustRegister(m.fromDisk(func(to sink) {
		s := p.Stats()
		to.raft(s.Consensus)
		to.operations(s.Consensus)
		to.pins(s)
		to.machine(s)
		to.costs(s)
	}))
	m.costs.MustRegister(m.fromDisk(func(to sink) {
		s := p.Stats()
		to.raft(s.Consensus)
		to.pins(s)
		to.costs(s)
		to.allocations()
	}))
}

// WatchLog adds the number of dropped log lines. It may be called once.
func (m *Meter) WatchLog(dropped func() uint64) {
	m.Registry.MustRegister(collector(func(to sink) {
		to.counter("underlay_log_dropped_lines_total", float64(dropped()),
			"Log lines that were dropped, because standard error was not read.")
	}))
}

// Close waits for the collectors that read a disk. Call it before the watched parts close.
func (m *Meter) Close() error {
	m.sampling.Close()
	return nil
}

// WatchReady adds the readiness of the gateway and the private APIs. It may be called once.
func (m *Meter) WatchReady(gateway, api func() bool) {
	const help = "1 if load balancers may send requests to this listener, else 0."
	m.Registry.MustRegister(collector(func(to sink) {
		to.flag("underlay_ready", gateway(), help, "listener", "gateway")
		to.flag("underlay_ready", api(), help, "listener", "api")
	}))
}

// WatchCertificates adds the remaining lifetime of certificates, and the number of hosts without
// one. It may be called once.
func (m *Meter) WatchCertificates(all func() []api.Certificate, missing func() []string) {
	m.Registry.MustRegister(m.fromDisk(func(to sink) {
		to.gauge("underlay_certificates_missing", float64(len(missing())),
			"Hosts of the gateway without a valid certificate from its authority.")
		never := math.Inf(1)
		left := map[string]float64{api.CertAPI: never, api.CertClientCA: never, api.CertGateway: never}
		for _, c := range all() {
			left[c.Use] = min(left[c.Use], time.Until(c.End).Seconds())
		}
		for use, seconds := range left {
			to.gauge("underlay_certificate_remaining_seconds", seconds,
				"Time until the first certificate expires, by use; +Inf without one. Those of the gateway "+
					"count only while their renewal fails.", "use", use)
		}
	}))
}

// WatchBuckets adds the number of faulty buckets, while it is known. It may be called once.
func (m *Meter) WatchBuckets(faulty func() ([]string, error)) {
	m.Registry.MustRegister(m.fromDisk(func(to sink) {
		if names, err := faulty(); err == nil {
			to.gauge("underlay_s3_faulty_buckets", float64(len(names)),
				"Buckets with a stored policy, CORS or lifecycle rules that cannot be applied.")
		}
	}))
}

// maxScrapes bounds concurrent scrapes.
const maxScrapes = 4

// Handler serves /metrics for Prometheus, and /metrics/history. It refuses requests from other
// sites. /metrics?only=costs has only the counts of work and the progress of the log and the pins,
// because a whole scrape costs more than the operations that these count.
func (m *Meter) Handler(logger *slog.Logger) http.Handler {
	all := prometheus.Gatherers{m.Registry, m.unsampled, // the node uses the global registry
		metrics.Host{Name: "ipfs", From: prometheus.DefaultGatherer},
		metrics.Host{Name: "ipfs", From: m.Boxo}}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics/history", m.History)
	options := promhttp.HandlerOpts{
		ErrorLog:            slog.NewLogLogger(logger.Handler(), slog.LevelWarn),
		ErrorHandling:       promhttp.ContinueOnError,
		MaxRequestsInFlight: maxScrapes,
		DisableCompression:  true, // it would take a third of the time of a scrape
	}
	whole := promhttp.HandlerFor(append(prometheus.Gatherers{m.ofAccounts}, all...), options)
	forTenants, costs := promhttp.HandlerFor(all, options), promhttp.HandlerFor(m.costs, options)
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Query().Get("only") == "costs":
			costs.ServeHTTP(w, r)
		case authz.OwnerOf(r.Context()).Tenant:
			forTenants.ServeHTTP(w, r)
		default:
			whole.ServeHTTP(w, r)
		}
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := access.CheckOrigin(r); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// historyLines returns the metrics that History keeps for an hour.
func historyLines() []metrics.Line {
	line := func(name string, kind metrics.LineKind, unit, metric string,
		labels ...string) metrics.Line {
		return metrics.Line{Name: name, Kind: kind, Unit: unit, Metric: metric, Labels: pairs(labels)}
	}
	return []metrics.Line{
		line("operations", metrics.PerSecond, "operations/s", "underlay_state_operations_total",
			"outcome", "committed"),
		line("commit", metrics.Mean, "s", "underlay_raft_commit_duration_seconds"),
		line("log_write", metrics.Mean, "s", "underlay_raft_log_write_duration_seconds"),
		line("pins", metrics.Value, "pins", "underlay_pinset_pins"),
		line("unsettled", metrics.Value, "pins", "underlay_pins_unsettled"),
		line("rpc", metrics.PerSecond, "requests/s", "underlay_http_requests_total", "api", apiRPC),
		line("rest", metrics.PerSecond, "requests/s", "underlay_http_requests_total", "api", apiREST),
		line("gateway", metrics.PerSecond, "requests/s", "underlay_http_requests_total", "api",
			apiGateway),
		line("gateway_errors", metrics.PerSecond, "requests/s", "underlay_http_requests_total", "api",
			apiGateway, "code", "5xx"),
		line("gateway_bytes", metrics.PerSecond, "bytes/s", "underlay_http_response_bytes_total", "api",
			apiGateway),
		line("blocks", metrics.Value, "bytes", "underlay_blocks_bytes"),
		line("disk_free", metrics.Value, "bytes", "underlay_disk_free_bytes"),
		line("memory", metrics.Value, "bytes", "process_resident_memory_bytes"),
		line("cpu", metrics.PerSecond, "cores", "process_cpu_seconds_total"),
	}
}

// Names of the APIs, as labels.
const (
	apiGateway = "gateway"
	apiRPC     = "rpc"
	apiREST    = "rest"
	apiPSA     = "psa"
	apiS3      = "s3"
	apiConsole = "console" // only for writes; its requests count as apiREST
)

// psaPath is the path of the pinning service on api.listen.
const psaPath = "/psa"

// Gateway counts the requests of the gateway.
func (m *Meter) Gateway(next http.Handler) http.Handler {
	return m.requests.Wrap(func(r *http.Request) (api, handler string) {
		return apiGateway, gateway.Route(r)
	}, next)
}

// Panics returns a function that counts panics in requests to a server.
func (m *Meter) Panics(server string) func() { return m.requests.Panics(server) }

// Private counts the requests of a private listener by the routes in the access tables.
func (m *Meter) Private(tables *accounts.Guard, next http.Handler) http.Handler {
	return m.requests.Wrap(func(r *http.Request) (api, handler string) {
		return privateAPI(r.URL.Path), cmp.Or(tables.Route(r.Method, r.URL.Path), "other")
	}, next)
}

// Pinning counts the requests of the pinning service's own listener.
func (m *Meter) Pinning(tables *accounts.Guard, next http.Handler) http.Handler {
	return m.requests.Wrap(func(r *http.Request) (api, handler string) {
		return apiPSA, cmp.Or(tables.Route(r.Method, psaPath+r.URL.Path), "other")
	}, next)
}

// S3 counts the requests of the S3 API by target kind.
func (m *Meter) S3(target func(*http.Request) string, next http.Handler) http.Handler {
	return m.requests.Wrap(func(r *http.Request) (api, handler string) {
		return apiS3, target(r)
	}, next)
}

func privateAPI(path string) string {
	switch {
	case strings.HasPrefix(path, "/api/v0/"):
		return apiRPC
	case strings.HasPrefix(path, psaPath+"/"):
		return apiPSA
	}
	return apiREST
}
