package meter

import (
	"log/slog"
	"math"
	"net/http"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/metrics"
	"github.com/underlay/underlay/internal/metrics/history"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/origin"
)

// Meter has the metrics of a peer. It is created before the components that it measures.
type Meter struct {
	registry *prometheus.Registry
	boxo     *prometheus.Registry
	all      prometheus.Gatherer
	took     durations
	requests *metrics.Requests

	// History keeps some metrics for an hour, for the console. Its Serve must run.
	History *history.History
}

// New returns a meter for this version of the program.
func New(version string) *Meter {
	m := &Meter{registry: prometheus.NewRegistry(), boxo: prometheus.NewRegistry()}
	// The node uses the global registry.
	m.all = metrics.Merge(m.registry, ipfsHost(prometheus.DefaultGatherer), ipfsHost(m.boxo))
	m.took = newDurations(m.registry)
	m.requests = metrics.NewRequests(m.registry)
	m.History = history.New(m.registry, remembered()...)
	m.registry.MustRegister(
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		buildInfo(version), clock())
	m.requests.Expect(apiREST, "/backup", http.MethodGet) // shows 0 before the first backup
	return m
}

func ipfsHost(from prometheus.Gatherer) metrics.Host {
	return metrics.Host{Name: "ipfs", From: from}
}

func buildInfo(version string) prometheus.Collector {
	revision := "unknown"
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, s := range build.Settings {
			if s.Key == "vcs.revision" {
				revision = s.Value
			}
		}
	}
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "underlay_build_info", Help: "Always 1, with the version of the program as labels.",
		ConstLabels: prometheus.Labels{"version": version, "revision": revision,
			"go_version": runtime.Version()},
	}, func() float64 { return 1 })
}

// clock lets Prometheus compare the machine's clock with its own. Expiry of credentials and pins
// depends on it.
func clock() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "underlay_time_seconds", Help: "This peer's clock, in seconds since 1970.",
	}, func() float64 { return float64(time.Now().UnixMilli()) / 1000 })
}

// Registerer returns the registry for components with their own metrics.
func (m *Meter) Registerer() prometheus.Registerer { return m.registry }

// BoxoRegisterer returns the registry for boxo's gateway handler.
func (m *Meter) BoxoRegisterer() prometheus.Registerer { return m.boxo }

// Consensus returns the functions by which the consensus reports durations.
func (m *Meter) Consensus() consensus.Observers {
	return consensus.Observers{
		Commit: m.took.commit.Observe, Batch: m.took.batch.Observe, Log: m.took.log.Observe,
		Snapshot: m.took.snapshot.Observe,
	}
}

// Watch adds the metrics of a peer. It may be called once.
func (m *Meter) Watch(p *peer.Peer) {
	series := slices.Concat(raftSeries(), operationSeries(), pinSeries(), machineSeries())
	m.registry.MustRegister(metrics.NewState(p.Stats, series...))
}

// WatchReady adds the readiness of the gateway and the private APIs. It may be called once.
func (m *Meter) WatchReady(gateway, api func() bool) {
	const name, help = "underlay_ready",
		"1 if load balancers may send requests to this listener, else 0."
	of := func(ready func() bool) func(struct{}) float64 {
		return func(struct{}) float64 { return metrics.Truth(ready()) }
	}
	m.registry.MustRegister(metrics.NewState(func() struct{} { return struct{}{} },
		metrics.Gauge(name, help, of(gateway), "listener", "gateway"), metrics.Gauge(name, help, of(api),
			"listener", "api")))
}

// WatchCertificates adds the time that certificates have left. It may be called once.
func (m *Meter) WatchCertificates(all func() []wire.Certificate) {
	var series []metrics.Series[[]wire.Certificate]
	for _, use := range []string{wire.CertAPI, wire.CertClientCA, wire.CertGateway} {
		series = append(series, metrics.Gauge("underlay_certificate_remaining_seconds", "Time until the "+
			"first certificate expires, by use; +Inf without one. Those of the gateway count only while "+
			"their renewal fails.", func(all []wire.Certificate) float64 {
			left := math.Inf(1)
			for _, c := range all {
				if c.Use == use {
					left = min(left, time.Until(c.End).Seconds())
				}
			}
			return left
		}, "use", use))
	}
	m.registry.MustRegister(metrics.NewState(all, series...))
}

// scrapesAtOnce bounds concurrent scrapes.
const scrapesAtOnce = 4

// Handler serves /metrics for Prometheus, and /metrics/history. It refuses requests from other
// sites.
func (m *Meter) Handler(logger *slog.Logger) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics/history", m.History)
	mux.Handle("GET /metrics", promhttp.HandlerFor(m.all, promhttp.HandlerOpts{
		ErrorLog:            slog.NewLogLogger(logger.Handler(), slog.LevelWarn),
		ErrorHandling:       promhttp.ContinueOnError,
		MaxRequestsInFlight: scrapesAtOnce,
		DisableCompression:  true, // it would take a third of the time of a scrape
	}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := origin.Check(r); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		mux.ServeHTTP(w, r)
	})
}
