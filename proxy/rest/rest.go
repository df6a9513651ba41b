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
	"slices"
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
	Traffic        *link.Method[struct{}, api.PeerTraffic]
	Cold           ColdStores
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
	// damaged blocks are replaced by copies from other peers. With cold it also reads the cold packs.
	Verify func(ctx context.Context, repair, cold bool, report func(api.BlockCheck)) error
	// Erase collects garbage and rewrites the packs, on all members or only on this peer.
	Erase func(ctx context.Context, local bool) (api.Erasure, error)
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
	h := &handlers{Options: o}
	router := mux.NewRouter()
	for _, route := range append(h.routes(), o.Routes...) {
		if route.Handle != nil {
			method, path, _ := strings.Cut(route.Pattern, " ")
			handle := h.selectPeer(path, route.Handle)
			router.MatcherFunc(matchPrefix(method, path)).Path(path).
				Handler(withPathValues(withErrors(h.Logger, handle)))
		}
	}
	router.NotFoundHandler = withErrors(h.Logger, unrouted(router))
	return access.WithCORS(o.HTTPHeaders, cors.Options{
		ExposedHeaders: []string{"Content-Type", "X-Stream-Output", "X-Chunked-Output",
			"X-Content-Length"},
	}, h.check(proxy.WithConsistency(withoutSlash(router))))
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

// routes returns the table of routes. The first match wins.
func (h *handlers) routes() []access.Route {
	return slices.Concat(h.memberRoutes(), h.pinRoutes(), h.operationRoutes())
}

func (h *handlers) memberRoutes() []access.Route {
	return []access.Route{
		{Pattern: "GET /id", Handle: Returns(h.id)},
		{Pattern: "GET /version", Handle: Returns(h.version)},
		{Pattern: "GET /peers", Handle: fault.List(h.peers)},
		{Pattern: "POST /peers", Handle: Returns(h.peerAdd)},
		{Pattern: "DELETE /peers/{peer}", Handle: NoContent(h.peerRemove)},
		{Pattern: "POST /peers/{peer}/drain", Handle: NoContent(h.drain)},
		{Pattern: "DELETE /peers/{peer}/drain", Handle: NoContent(h.drain)},
		{Pattern: "GET /replication", Handle: Returns(h.replication)},
		{Pattern: "POST /replication", Handle: Returns(h.changeReplication)},
		{Pattern: "POST /leader/{peer}", Handle: NoContent(h.chooseLeader)},
		{Pattern: "DELETE /leader", Handle: NoContent(h.releaseLeader)},
		{Pattern: "POST /upgrade/finish", Handle: Returns(h.finishUpgrade)},
	}
}

// pinRoutes depend on their order, because {hash} also matches "recover" and "rebalance".
func (h *handlers) pinRoutes() []access.Route {
	const byPath = "/pins/{keyType:ipfs|ipns|ipld}/{path:.*}"
	return []access.Route{
		{Pattern: "POST /add", Handle: h.add},
		{Pattern: "GET /allocations", Handle: fault.List(h.allocations, pinFilters()...)},
		{Pattern: "GET /allocations/{hash}", Handle: WithParam(cidParam, h.allocation)},
		{Pattern: "GET /pins",
			Handle: fault.List(h.statusAll, pinFilters("cids", "local", "all-peers")...)},
		{Pattern: "POST /pins", Handle: access.WithAllOwners(h.bulk)},
		{Pattern: "POST /pins/{hash}/recover", Handle: WithParam(cidParam, h.recoverOne)},
		{Pattern: "POST /pins/recover", Handle: h.recoverAll},
		{Pattern: "POST /pins/rebalance", Handle: h.rebalance},
		{Pattern: "GET /pins/{hash}", Handle: WithParam(cidParam, h.status)},
		{Pattern: "GET /pins/{hash}/claims", Handle: fault.List(WithParam(cidParam, h.claims))},
		{Pattern: "GET /pins/{hash}/announcements",
			Handle: fault.List(WithParam(cidParam, h.announcements))},
		{Pattern: "GET /check", Handle: Returns(h.checkRetrievable)},
		{Pattern: "POST /pins/{hash}", Handle: WithParam(cidParam, h.pin)},
		{Pattern: "POST " + byPath, Handle: WithParam(pathParam, h.pinPath)},
		{Pattern: "DELETE /pins/{hash}", Handle: access.WithAllOwners(WithParam(cidParam, h.unpin))},
		{Pattern: "DELETE " + byPath, Handle: access.WithAllOwners(WithParam(pathParam, h.unpinPath))},
		// After the routes by path, because /pins/ipns/claims/own is a path.
		{Pattern: "POST /pins/{hash}/claims/own", Handle: WithParam(cidParam, h.amend)},
		{Pattern: "DELETE /pins/{hash}/claims/own", Handle: WithParam(cidParam, h.unpinOwn)},
	}
}

func (h *handlers) operationRoutes() []access.Route {
	return []access.Route{
		{Pattern: "GET /backup", Handle: fault.List(h.backup)},
		{Pattern: "POST /restore", Handle: Returns(h.restore)},
		{Pattern: "POST /restore/plan", Handle: Returns(h.restorePlan)},
		{Pattern: "POST /restore/part", Handle: Returns(h.restorePart)},
		{Pattern: "POST /restore/missing", Handle: Returns(h.restoreMissing)},
		{Pattern: "POST /ipfs/gc", Handle: WithParam(localParam, h.repoGC)},
		{Pattern: "POST /ipfs/erase", Handle: WithParam(localParam, h.erase)},
		{Pattern: "POST " + member.VerifyPath, Handle: h.verify, Forwarded: true},
		{Pattern: "GET /cold", Handle: fault.List(Returns(h.coldStores))},
		{Pattern: "DELETE /cold/{store}", Handle: NoContent(h.removeColdStore)},
		{Pattern: "GET /events", Handle: fault.List(h.events, "since", "type")},
		{Pattern: "GET /overview", Handle: Returns(h.overview)},
		{Pattern: "GET /traffic", Handle: fault.List(Returns(h.traffic))},
		{Pattern: "GET /health", Handle: h.health},
		{Pattern: "GET /health/alerts", Handle: fault.List(Returns(h.alerts))},
		{Pattern: "GET /health/bandwidth", Handle: Returns(h.bandwidth)},
		{Pattern: "GET /health/graph", Handle: Returns(h.graph)},
		{Pattern: "GET " + member.ConsensusPath, Handle: Returns(h.consensus), Forwarded: true},
		{Pattern: "GET /monitor/metrics", Handle: fault.List(Returns(h.metricNames))},
		{Pattern: "GET /monitor/metrics/{name}", Handle: fault.List(Returns(h.metrics))},
		{Pattern: "GET /deny", Handle: fault.List(Returns(h.listDenials))},
		{Pattern: "GET /deny/rule", Handle: Returns(h.denyRule)},
		{Pattern: "POST /deny", Handle: fault.JSON(http.StatusCreated, h.addDenial)},
		{Pattern: "DELETE /deny", Handle: NoContent(h.removeDenial)},
		{Pattern: "GET /audit", Handle: fault.List(h.audit, "since", "limit", "no-pins")},
		{Pattern: "POST /secret", Handle: Returns(h.rotateSecret)},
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
// hide the response to a write from such a page. Other unknown parameters get a warning. A list
// also refuses the filters of other routes, see fault.List.
func (h *handlers) check(next http.Handler) http.Handler {
	return withErrors(h.Logger, func(w http.ResponseWriter, r *http.Request) error {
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
