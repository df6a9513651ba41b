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
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"github.com/gorilla/mux"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/rs/cors"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/overview"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// Options configure the REST API. All fields are required unless noted.
type Options struct {
	Cluster        Cluster
	Replicator     Replicator
	Upgrader       Upgrader
	LeaderSelector LeaderSelector
	Events         Events
	Stopping       context.Context // ends all event streams
	Overview       *overview.Collector
	Announcements  Announcements
	Links          *link.Survey[api.Links]
	Denylist       Denylist
	Audit          Audit
	Peers          link.Members
	// Routes are those of the features, with path parameters as in http.ServeMux.
	Routes   []access.Route
	Backups  Backups
	Accounts peer.Accounts // for restores
	// Consensus returns this peer's raft status.
	Consensus func() consensus.Status
	// IsSpare reports whether this peer has no vote by design.
	IsSpare func(context.Context) (bool, error)
	// Verify checks all blocks of this peer and reports the progress. With repair it also waits until
	// damaged blocks are replaced by copies from other peers.
	Verify func(ctx context.Context, repair bool, report func(api.BlockCheck)) error
	// Ready returns the reason why this peer is not ready.
	Ready func() error
	// Caution returns the reason why no disk may be replaced now, or an empty string. Health checks
	// call it often.
	Caution func(context.Context) string
	// Candidates lists the pins whose status on some member may match filter, if they are known.
	Candidates func(ctx context.Context, index uint64,
		filter clusterapi.TrackerStatus) (_ []clusterapi.Cid, known bool)
	// HTTPHeaders are kubo's API.HTTPHeaders, which select the sites whose pages may read responses.
	// Without them no site may.
	HTTPHeaders map[string][]string
	Logger      *slog.Logger
}

// New returns the REST API. It differs from IPFS Cluster's in a few ways: client errors get a 4xx
// status, an invalid option pins nothing, /health fails while the peer is cut off, and pages of
// other sites may neither read nor write. The server enforces size limits and timeouts.
func New(o Options) http.Handler {
	a := &handlers{Options: o}
	router := mux.NewRouter()
	for _, route := range append(a.routes(), o.Routes...) {
		if route.Handle != nil {
			method, path, _ := strings.Cut(route.Pattern, " ")
			handle := a.selectPeer(path, route.Handle)
			router.MatcherFunc(matchPrefix(method, path)).Path(path).
				Handler(withPathValues(withErrors(a.Logger, handle)))
		}
	}
	router.NotFoundHandler = withErrors(a.Logger, unrouted(router))
	return access.WithCORS(o.HTTPHeaders, cors.Options{
		ExposedHeaders: []string{"Content-Type", "X-Stream-Output", "X-Chunked-Output",
			"X-Content-Length"},
	}, a.check(proxy.WithConsistency(withoutSlash(router))))
}

// matchPrefix matches requests with a route's method, and with its path up to the first parameter.
// It spares most routes their regular expression, which the router tries for one after the other.
func matchPrefix(method, path string) mux.MatcherFunc {
	fixed, _, _ := strings.Cut(path, "{")
	return func(r *http.Request, _ *mux.RouteMatch) bool {
		return r.Method == method && strings.HasPrefix(r.URL.Path, fixed)
	}
}

// handlers implements the routes.
type handlers struct{ Options }

// withPathValues makes the parameters of the router's pattern available as r.PathValue.
func withPathValues(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, value := range mux.Vars(r) {
			r.SetPathValue(name, value)
		}
		next.ServeHTTP(w, r)
	})
}

// withErrors adapts handle to http.Handler. It logs each error and sends it with its status.
func withErrors(logger *slog.Logger, handle fault.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := handle(w, r); err != nil {
			fault.WriteREST(w, fault.Log(logger, "REST request failed", r, err), err)
		}
	})
}

// Routes returns the core's routes, without handlers. Their rows are in proxy/access/table.go.
func Routes() []access.Route {
	routes := new(handlers).routes()
	for i := range routes {
		routes[i].Handle = nil
	}
	return routes
}

// routes returns the table of routes. The first match wins, and {hash} also matches "recover" and
// "rebalance".
func (a *handlers) routes() []access.Route {
	const byPath = "/pins/{keyType:ipfs|ipns|ipld}/{path:.*}"
	return []access.Route{
		{Pattern: "GET /id", Handle: Returns(a.id)},
		{Pattern: "GET /version", Handle: Returns(a.version)},
		{Pattern: "GET /peers", Handle: a.peers},
		{Pattern: "POST /peers", Handle: Returns(a.peerAdd)},
		{Pattern: "DELETE /peers/{peer}", Handle: NoContent(a.peerRemove)},
		{Pattern: "POST /peers/{peer}/drain", Handle: NoContent(a.drain)},
		{Pattern: "DELETE /peers/{peer}/drain", Handle: NoContent(a.drain)},
		{Pattern: "GET /replication", Handle: Returns(a.replication)},
		{Pattern: "POST /replication", Handle: Returns(a.changeReplication)},
		{Pattern: "POST /leader/{peer}", Handle: NoContent(a.chooseLeader)},
		{Pattern: "DELETE /leader", Handle: NoContent(a.releaseLeader)},
		{Pattern: "POST /upgrade/finish", Handle: Returns(a.finishUpgrade)},
		{Pattern: "POST /add", Handle: a.add},
		{Pattern: "GET /allocations", Handle: a.allocations},
		{Pattern: "GET /allocations/{hash}", Handle: WithParam(cidParam, a.allocation)},
		{Pattern: "GET /pins", Handle: a.statusAll},
		{Pattern: "POST /pins", Handle: a.bulk},
		{Pattern: "POST /pins/{hash}/recover", Handle: WithParam(cidParam, a.recoverOne)},
		{Pattern: "POST /pins/recover", Handle: a.recoverAll},
		{Pattern: "POST /pins/rebalance", Handle: a.rebalance},
		{Pattern: "GET /pins/{hash}", Handle: WithParam(cidParam, a.status)},
		{Pattern: "GET /pins/{hash}/claims", Handle: WithParam(cidParam, a.claims)},
		{Pattern: "GET /pins/{hash}/announcements", Handle: WithParam(cidParam, a.announcements)},
		{Pattern: "GET /check", Handle: Returns(a.checkRetrievable)},
		{Pattern: "POST /pins/{hash}", Handle: WithParam(cidParam, a.pin)},
		{Pattern: "POST " + byPath, Handle: WithParam(pathParam, a.pinPath)},
		{Pattern: "DELETE /pins/{hash}", Handle: WithParam(cidParam, a.unpin)},
		{Pattern: "DELETE " + byPath, Handle: WithParam(pathParam, a.unpinPath)},
		// After the route by path, because /pins/ipns/claims/own is a path.
		{Pattern: "DELETE /pins/{hash}/claims/own", Handle: WithParam(cidParam, a.unpinOwn)},
		{Pattern: "GET /backup", Handle: a.backup},
		{Pattern: "POST /restore", Handle: Returns(a.restore)},
		{Pattern: "POST /restore/plan", Handle: Returns(a.restorePlan)},
		{Pattern: "POST /restore/part", Handle: Returns(a.restorePart)},
		{Pattern: "POST /restore/missing", Handle: Returns(a.restoreMissing)},
		{Pattern: "POST /ipfs/gc", Handle: WithParam(localParam, a.repoGC)},
		{Pattern: "POST " + member.VerifyPath, Handle: a.verify, Forwarded: true},
		{Pattern: "GET /events", Handle: a.events},
		{Pattern: "GET /overview", Handle: Returns(a.overview)},
		{Pattern: "GET /health", Handle: a.health},
		{Pattern: "GET /health/alerts", Handle: Returns(a.alerts)},
		{Pattern: "GET /health/bandwidth", Handle: Returns(a.bandwidth)},
		{Pattern: "GET /health/graph", Handle: Returns(a.graph)},
		{Pattern: "GET " + member.ConsensusPath, Handle: Returns(a.consensus), Forwarded: true},
		{Pattern: "GET /monitor/metrics", Handle: Returns(a.metricNames)},
		{Pattern: "GET /monitor/metrics/{name}", Handle: Returns(a.metrics)},
		{Pattern: "GET /deny", Handle: Returns(a.listDenials)},
		{Pattern: "GET /deny/rule", Handle: Returns(a.denyRule)},
		{Pattern: "POST /deny", Handle: fault.JSON(http.StatusCreated, a.addDenial)},
		{Pattern: "DELETE /deny", Handle: NoContent(a.removeDenial)},
		{Pattern: "GET /audit", Handle: a.audit},
		{Pattern: "POST /secret", Handle: Returns(a.rotateSecret)},
	}
}

// unrouted handles requests without a route: 405 if the path has other methods, otherwise 404.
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
			return fault.ErrUnknownRoute
		}
		return fault.NotAllowed(w, r, allowed)
	}
}

// check refuses pages of other sites, ambiguous URLs and misspelled parameters. CORS would only
// hide the response to a write from such a page. Other unknown parameters get a warning.
func (a *handlers) check(next http.Handler) http.Handler {
	return withErrors(a.Logger, func(w http.ResponseWriter, r *http.Request) error {
		if err := access.CheckOrigin(r); err != nil {
			return fault.With(http.StatusForbidden, err)
		}
		if err := fault.CheckURL(r, "at"); err != nil {
			return err
		}
		if err := fault.CheckNames(r, parameters()); err != nil {
			return err
		}
		fault.WarnOfNames(w, r, allParameters()...)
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
