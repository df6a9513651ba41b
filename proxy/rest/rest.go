// Package rest is the cluster's REST API: IPFS Cluster's, and the additions that
// docs/reference/openapi.yaml describes.
//
// Promise: the command line tool and the client libraries of IPFS Cluster work unchanged. Not
// promised: authorization, which package access adds, and size limits and timeouts, which the
// server adds.
//
// Start reading at the table of routes below.
package rest

import (
	"cmp"
	"context"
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

// Options configure the REST API. All fields are required unless noted.
type Options struct {
	Cluster  Cluster
	Events   Events
	Ending   context.Context // ends all event streams
	Overview *overview.Collector
	Found    Found
	Moves    Moves
	Links    *member.Survey[wire.Links]
	Denylist Denylist
	Names    Names
	Audit    Audit
	Buckets  *buckets.Store // nil only where its routes are not used
	Peers    member.Peers
	// Consensus returns this peer's raft status.
	Consensus func() consensus.Status
	// Verify checks all blocks of this peer and reports the progress. With repair it also waits until
	// damaged blocks are replaced by copies from other peers.
	Verify func(ctx context.Context, repair bool, report func(wire.BlockCheck)) error
	// Ready returns the reason why this peer is not ready.
	Ready func() error
	// Caution returns the reason why no disk may be replaced now, or an empty string. Health checks
	// call it often.
	Caution func(context.Context) string
	// HTTPHeaders are kubo's API.HTTPHeaders, which select the sites whose pages may read responses.
	// Without them no site may.
	HTTPHeaders map[string][]string
	UploadStall time.Duration // the longest pause within an upload; 0: upload.Stall
	Logger      *slog.Logger
}

// New returns the REST API. It differs from IPFS Cluster's in a few ways: client errors get a 4xx
// status, an invalid option pins nothing, /health fails while the peer is cut off, and pages of
// other sites may neither read nor write. The server enforces size limits and timeouts, except for
// stalled uploads.
func New(o Options) http.Handler {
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
	handle          fault.Handler
}

// answer adapts handle to http.Handler. It logs each error and sends it with its status.
func (a *handlers) answer(handle fault.Handler) http.Handler {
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
		{"GET", "/id", returns(a.id)},
		{"GET", "/version", returns(a.version)},
		{"GET", "/peers", a.peers},
		{"POST", "/peers", returns(a.peerAdd)},
		{"DELETE", "/peers/{peer}", noContent(a.peerRemove)},
		{"POST", "/add", a.add},
		{"GET", "/allocations", a.allocations},
		{"GET", "/allocations/{hash}", withParam(cidParam, a.allocation)},
		{"GET", "/pins", a.statusAll},
		{"POST", "/pins", a.bulk},
		{"POST", "/pins/{hash}/recover", withParam(cidParam, a.recoverOne)},
		{"POST", "/pins/recover", a.recoverAll},
		{"POST", "/pins/rebalance", a.rebalance},
		{"GET", "/pins/{hash}", withParam(cidParam, a.status)},
		{"GET", "/pins/{hash}/claims", withParam(cidParam, a.claims)},
		{"GET", "/pins/{hash}/announcements", withParam(cidParam, a.announcements)},
		{"GET", "/check", returns(a.checkFound)},
		{"POST", "/pins/{hash}", withParam(cidParam, a.pin)},
		{"POST", byPath, withParam(pathParam, a.pinPath)},
		{"DELETE", "/pins/{hash}", withParam(cidParam, a.unpin)},
		{"DELETE", byPath, withParam(pathParam, a.unpinPath)},
		{"GET", "/moves", returns(a.moves)},
		{"POST", "/moves", returns(a.startMove)},
		{"GET", "/moves/{id}", returns(a.move)},
		{"DELETE", "/moves/{id}", returns(a.stopMove)},
		{"GET", "/moves/{id}/problems", a.moveProblems},
		{"GET", "/backup", a.backup},
		{"POST", "/restore", returns(a.restore)},
		{"POST", "/ipfs/gc", withParam(local, a.repoGC)},
		{"POST", member.VerifyPath, a.addressed(a.verify)},
		{"GET", "/events", a.events},
		{"GET", "/overview", returns(a.overview)},
		{"GET", "/health", a.health},
		{"GET", "/health/alerts", returns(a.alerts)},
		{"GET", "/health/bandwidth", returns(a.bandwidth)},
		{"GET", "/health/graph", returns(a.graph)},
		{"GET", member.ConsensusPath, a.addressed(returns(a.consensus))},
		{"GET", "/monitor/metrics", returns(a.metricNames)},
		{"GET", "/monitor/metrics/{name}", returns(a.metrics)},
		{"GET", "/buckets", returns(a.buckets)},
		{"GET", "/buckets/{name}", withParam(a.bucketParam, countBucket)},
		{"POST", "/buckets/{name}/snapshot", withParam(a.bucketParam, snapshotBucket)},
		{"POST", "/buckets/{name}/give", withParam(a.bucketParam, giveBucket)},
		{"GET", "/deny", returns(a.denied)},
		{"POST", "/deny", fault.JSON(http.StatusCreated, a.deny)},
		{"DELETE", "/deny", noContent(a.allow)},
		{"GET", "/audit", a.audit},
		{"GET", "/names", returns(a.names)},
		{"GET", "/names/{name}", returns(a.name)},
		{"GET", "/names/{name}/history", returns(a.nameHistory)},
		{"GET", "/names/{name}/domains", returns(a.nameDomains)},
		{"GET", "/history/names", returns(a.nameHistory)},
		{"POST", "/names/{name}", returns(a.changeName)},
		{"DELETE", "/names/{name}", noContent(a.removeName)},
		{"POST", "/secret", returns(a.rotateSecret)},
	}
}

// unrouted handles requests without a route: 405 if the path has other methods, otherwise 404. The
// router itself recognises a wrong method only on some paths.
func unrouted(router *mux.Router) fault.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		var allowed []string
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodDelete} {
			probe := *r
			probe.Method = method
			var match mux.RouteMatch
			if router.Match(&probe, &match) && match.Route != nil && match.MatchErr == nil {
				allowed = append(allowed, method)
			}
		}
		if len(allowed) == 0 {
			return fault.Errorf(http.StatusNotFound, "not found")
		}
		return fault.NotAllowed(w, r, allowed)
	}
}

// check refuses pages of other sites, ambiguous URLs and unknown parameters. CORS would only hide
// the response to a write from such a page.
func (a *handlers) check(next http.Handler) http.Handler {
	return a.answer(func(w http.ResponseWriter, r *http.Request) error {
		if err := origin.Check(r); err != nil {
			return fault.With(http.StatusForbidden, err)
		}
		if err := cmp.Or(fault.CheckURL(r), fault.CheckNames(r, parameters())); err != nil {
			return err
		}
		next.ServeHTTP(w, r)
		return nil
	})
}

// withoutSlash redirects from a path with a trailing slash to the one without it. The status 307
// keeps the method and the body.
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
