package rest

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gorilla/mux"
	"github.com/rs/cors"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/buckets"
	"github.com/underlay/underlay/proxy/consistency"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/origin"
	"github.com/underlay/underlay/proxy/overview"
	"github.com/underlay/underlay/proxy/upload"
)

// Options configure the REST API. All fields are required, except those that say otherwise.
type Options struct {
	Cluster  Cluster
	Events   Events
	Ending   context.Context // ends the streams of events; may be nil
	Overview *overview.Collector
	Found    Found
	Moves    Moves
	Links    *member.Survey[wire.Links]
	Denylist Denylist
	Names    Names
	Audit    Audit
	Buckets  *buckets.Store // nil only where its routes are not used
	Peers    member.Peers
	// Consensus returns this peer's part in the consensus.
	Consensus func() consensus.Status
	// Verify checks all blocks of this peer and reports the progress. With repair it also waits until
	// damaged blocks are replaced by copies from other peers.
	Verify func(ctx context.Context, repair bool, report func(wire.BlockCheck)) error
	// Ready returns the reason why this peer is not ready. Nil: it always is.
	Ready func() error
	// Caution returns the reason why no disk may be replaced now, or an empty string. It is asked all
	// the time. Nil: there never is one.
	Caution func(context.Context) string
	// HTTPHeaders are kubo's API.HTTPHeaders, which select the sites whose pages may read responses.
	// Without them no site is selected.
	HTTPHeaders map[string][]string
	UploadStall time.Duration // the longest pause within an upload; 0: upload.Stall
	Logger      *slog.Logger  // nil discards
}

// New returns the REST API. It differs from IPFS Cluster's in a few ways: client errors get
// a 4xx status, an invalid option pins nothing, /health fails while the peer is cut off, and
// pages of other sites may neither read nor write. Except for the pauses of uploads, sizes and
// times are limited by the server.
func New(o Options) http.Handler {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Ready == nil {
		o.Ready = func() error { return nil }
	}
	if o.Caution == nil {
		o.Caution = func(context.Context) string { return "" }
	}
	if o.UploadStall == 0 {
		o.UploadStall = upload.Stall
	}
	a := &handlers{Options: o}
	router := mux.NewRouter()
	for _, r := range a.routes() {
		router.Methods(r.method).Path(r.pattern).Handler(a.answer(r.handle))
	}
	unrouted := a.answer(unrouted(router))
	router.NotFoundHandler, router.MethodNotAllowedHandler = unrouted, unrouted
	return origin.WithCORS(o.HTTPHeaders, cors.Options{
		ExposedHeaders: []string{"Content-Type", "X-Stream-Output", "X-Chunked-Output",
			"X-Content-Length"},
	}, a.check(consistency.With(withoutSlash(router))))
}

// handlers implements the routes.
type handlers struct{ Options }

type route struct {
	method, pattern string
	handle          handler
}

// handler handles a request. If it returns an error, it has not written a response.
type handler func(w http.ResponseWriter, r *http.Request) error

// answer converts a handler. It logs each error and sends it with its status.
func (a *handlers) answer(handle handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := handle(w, r); err != nil {
			fault.WriteREST(w, fault.Log(a.Logger, "REST request failed", r, err), err)
		}
	})
}

// Routes returns the method and pattern of every route.
func Routes() (routes []string) {
	for _, r := range (&handlers{}).routes() {
		routes = append(routes, r.method+" "+r.pattern)
	}
	return routes
}

// routes returns the table of routes. The first match wins, and {hash} also matches "recover" and
// "rebalance".
func (a *handlers) routes() []route {
	const byPath = "/pins/{keyType:ipfs|ipns|ipld}/{path:.*}"
	return []route{
		{"GET", "/id", a.id},
		{"GET", "/version", a.version},
		{"GET", "/peers", a.peers},
		{"POST", "/peers", a.peerAdd},
		{"DELETE", "/peers/{peer}", a.peerRemove},
		{"POST", "/add", a.add},
		{"GET", "/allocations", a.allocations},
		{"GET", "/allocations/{hash}", a.allocation},
		{"GET", "/pins", a.statusAll},
		{"POST", "/pins", a.bulk},
		{"POST", "/pins/{hash}/recover", a.recoverOne},
		{"POST", "/pins/recover", a.recoverAll},
		{"POST", "/pins/rebalance", a.rebalance},
		{"GET", "/pins/{hash}", a.status},
		{"GET", "/pins/{hash}/claims", a.claims},
		{"GET", "/pins/{hash}/announcements", a.announcements},
		{"GET", "/check", a.checkFound},
		{"POST", "/pins/{hash}", a.pin},
		{"POST", byPath, a.pinPath},
		{"DELETE", "/pins/{hash}", a.unpin},
		{"DELETE", byPath, a.unpinPath},
		{"GET", "/moves", a.moves},
		{"POST", "/moves", a.startMove},
		{"GET", "/moves/{id}", a.move},
		{"DELETE", "/moves/{id}", a.stopMove},
		{"GET", "/moves/{id}/problems", a.moveProblems},
		{"GET", "/backup", a.backup},
		{"POST", "/restore", a.restore},
		{"POST", "/ipfs/gc", a.repoGC},
		{"POST", member.VerifyPath, a.addressed(a.verify)},
		{"GET", "/events", a.events},
		{"GET", "/overview", a.overview},
		{"GET", "/health", a.health},
		{"GET", "/health/alerts", a.alerts},
		{"GET", "/health/bandwidth", a.bandwidth},
		{"GET", "/health/graph", a.graph},
		{"GET", member.ConsensusPath, a.addressed(a.consensus)},
		{"GET", "/monitor/metrics", a.metricNames},
		{"GET", "/monitor/metrics/{name}", a.metrics},
		{"GET", "/buckets", a.buckets},
		{"GET", "/buckets/{name}", a.onBucket(countBucket)},
		{"POST", "/buckets/{name}/snapshot", a.onBucket(snapshotBucket)},
		{"POST", "/buckets/{name}/give", a.onBucket(giveBucket)},
		{"GET", "/deny", a.denied},
		{"POST", "/deny", a.deny},
		{"DELETE", "/deny", a.allow},
		{"GET", "/audit", a.audit},
		{"GET", "/names", a.names},
		{"GET", "/names/{name}", a.name},
		{"GET", "/names/{name}/history", a.nameHistory},
		{"GET", "/names/{name}/domains", a.nameDomains},
		{"GET", "/history/names", a.nameHistory},
		{"POST", "/names/{name}", a.changeName},
		{"DELETE", "/names/{name}", a.removeName},
		{"POST", "/secret", a.rotateSecret},
	}
}

// unrouted handles requests without a route: 405 if the path has other methods, else 404. The
// router itself recognises a wrong method only on some paths.
func unrouted(router *mux.Router) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		allowed := methods(router, r)
		if len(allowed) == 0 {
			return fault.With(http.StatusNotFound, errors.New("not found"))
		}
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		return fault.With(http.StatusMethodNotAllowed, errors.New("method "+r.Method+" not allowed"))
	}
}

// methods returns the methods of the request's path.
func methods(router *mux.Router, r *http.Request) []string {
	var allowed []string
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodDelete} {
		probe := *r
		probe.Method = method
		var match mux.RouteMatch
		if router.Match(&probe, &match) && match.Route != nil && match.MatchErr == nil {
			allowed = append(allowed, method)
		}
	}
	return allowed
}

// check refuses pages of other sites, ambiguous URLs and unknown parameters. CORS would only hide
// the response to a write from such a page.
func (a *handlers) check(next http.Handler) http.Handler {
	return a.answer(func(w http.ResponseWriter, r *http.Request) error {
		if err := origin.Check(r); err != nil {
			return fault.With(http.StatusForbidden, err)
		}
		if err := fault.CheckURL(r); err != nil {
			return err
		}
		if err := fault.CheckNames(r, parameters()); err != nil {
			return err
		}
		next.ServeHTTP(w, r)
		return nil
	})
}

// withoutSlash redirects from a path with a final slash to the one without it. The status 307 keeps
// the method and the body.
func withoutSlash(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p := r.URL.Path
		// A path that begins with "//" would redirect to another host.
		if len(p) < 2 || !strings.HasSuffix(p, "/") || strings.HasPrefix(p, "//") {
			next.ServeHTTP(w, r)
			return
		}
		to := url.URL{
			Path:     strings.TrimSuffix(p, "/"),
			RawPath:  strings.TrimSuffix(r.URL.EscapedPath(), "/"),
			RawQuery: r.URL.RawQuery,
		}
		http.Redirect(w, r, to.String(), http.StatusTemporaryRedirect)
	})
}
