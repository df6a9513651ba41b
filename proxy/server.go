package proxy

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/underlay/underlay/internal/httpserver"
)

// IdleTimeout is how long the private listeners keep an idle connection. A load balancer must close
// it first, or its next request may fail. AWS load balancers wait at most 4000 s.
const IdleTimeout = 70 * time.Minute

// Limits of the private listeners.
const (
	readHeaderTimeout = 20 * time.Second
	maxHeaderBytes    = 1 << 20 // as in kubo, because many arguments make a long URL
)

// NewServer makes a server for handler on l, and owns l from then on. It uses TLS unless conf is
// nil. At shutdown, grace is how long running requests have to finish.
func NewServer(l net.Listener, conf *tls.Config, handler http.Handler, grace time.Duration,
	stalls httpserver.StallOptions, logger *slog.Logger) *httpserver.Server {
	return httpserver.New(l, httpserver.Options{
		Name:              "the API",
		Handler:           handler,
		TLS:               conf,
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       IdleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		Stalls:            stalls,
		Grace:             grace,
		Logger:            logger,
	})
}

// Parts are the handlers of the private listener. All are required, except Features.
type Parts struct {
	RPC     http.Handler // under /api/v0/
	WebUI   http.Handler // under /webui/
	Debug   http.Handler // profiles and diagnostics, under /debug/
	Metrics http.Handler // under /metrics
	REST    http.Handler // everywhere else
	// Features are the handlers of features, by their paths, such as /ui/.
	Features map[string]http.Handler
}

// Handler routes requests to the parts by path.
func Handler(p Parts) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/api/v0/", p.RPC)
	for path, handler := range p.Features {
		mux.Handle(path, handler)
	}
	mux.Handle("/webui/", p.WebUI)
	mux.Handle("/debug/", p.Debug)
	mux.Handle("/metrics", p.Metrics)
	mux.Handle("/metrics/", p.Metrics)
	mux.HandleFunc("/debug/metrics/prometheus", func(w http.ResponseWriter, r *http.Request) {
		r = r.Clone(r.Context()) // kubo's path
		r.URL.Path = "/metrics"
		r.URL.RawPath = ""
		p.Metrics.ServeHTTP(w, r)
	})
	mux.Handle("/", p.REST)
	return mux
}
