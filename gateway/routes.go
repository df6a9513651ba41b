package gateway

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core/corehttp"

	"github.com/underlay/underlay/gateway/conditional"
	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/gateway/mend"
	"github.com/underlay/underlay/gateway/outcome"
	"github.com/underlay/underlay/gateway/pages"
)

// step is one layer between a request and the content. It answers the request or passes it on.
type step func(next http.Handler) http.Handler

// through puts steps before a handler. A request passes them in the order of the list, its answer
// in reverse.
func through(last http.Handler, steps ...step) http.Handler {
	for _, s := range slices.Backward(steps) {
		last = s(last)
	}
	return last
}

// newHandler returns the handler for all public requests, and the cache that it uses. The cache's
// metrics are not registered yet.
func newHandler(o Options, ready *readiness) (http.Handler, hotFiles, error) {
	cfg, err := o.Node.Repo.Config()
	if err != nil {
		return nil, nil, fmt.Errorf("read the node's settings: %w", err)
	}
	o.Limits = o.Limits.over(cfg.Gateway)
	blocks, backend, err := newBackend(o, cfg)
	if err != nil {
		return nil, nil, err
	}
	conf := settings(cfg, o)
	refused, err := countRefusals(o.Metrics, o.Policy)
	if err != nil {
		return nil, nil, err
	}
	hosts := newHostRules(&conf, o.Hosts)
	memory, err := newHotFiles(o, hosts, blocks)
	if err != nil {
		return nil, nil, err
	}
	backend = memory.Backend(backend)
	own, err := pages.New(pageOptions(o, cfg, conf, newContent(blocks, backend)))
	if err != nil {
		return nil, nil, err
	}
	others, err := otherPaths(o, cfg, own)
	if err != nil {
		return nil, nil, err
	}
	conf.DisableHTMLErrors = true // own has better ones
	clients, work := o.Limits.clients(refused.count), o.Limits.work(ready.stopping, refused.count)

	return through(hosts.choose(contentHandler(conf, backend, own), verifiableHandler(conf, backend)),
		// Web pages of other origins can read every answer, including refusals.
		headers(cfg.Gateway.HTTPHeaders),
		// Client, host and scheme are correct behind any proxy.
		identifyClient(o.Trust),
		onOneHost, // each host has one canonical name
		// Balancers get an answer however busy the gateway is.
		ready.answer,
		own.Errors,                   // errors have the client's format
		clients,                      // each client has limits
		o.Domains,                    // certificate challenges, domain checks, redirects to HTTPS
		hosts.known(memory),          // cached files skip the steps below
		outcome.Handler,              // caches store no errors and no incomplete answers
		onCleanPath,                  // paths are canonical before host names become a part of them
		ownPages(own, conf, backend), // gateway hosts have built-in pages
		mend.Redirects,               // redirects preserve the query
		// Host names such as CID.ipfs.example.org, and those of published names, become content paths.
		hostNames(conf, backend, o.Published),
		contentPaths(others), // from here on, all requests are for content
		o.Policy.Wrap,        // denied content is refused before any cache
		memory.Wrap,          // popular files are cached
		work,                 // concurrent requests are bounded
		conditional.New,      // conditions and ranges follow RFC 9110
	), memory, nil
}

// identifyClient determines the client of a request.
func identifyClient(trusted Trust) step {
	return func(next http.Handler) http.Handler { return forwarded.New(trusted, next) }
}

// onCleanPath redirects to the path without empty parts and dots.
func onCleanPath(next http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", next)
	return mux
}

// ownPages serves the built-in pages before host names are translated. The translation knows only
// content and would answer 404 for / on localhost.
func ownPages(own *pages.Pages, conf boxo.Config, backend boxo.IPFSBackend) step {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if own.Has(r.URL.Path) && r.URL.RawQuery == "" && isOwnHost(r, conf, backend, r.Host) {
				own.ServeHTTP(w, r)
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

// hostNames translates the names of content hosts and websites into content paths.
func hostNames(conf boxo.Config, backend boxo.IPFSBackend, published publishedAt) step {
	return func(next http.Handler) http.Handler {
		return published.before(boxo.NewHostnameHandler(conf, backend, next), next)
	}
}

// contentPaths passes on requests for content paths, and sends all others to others.
func contentPaths(others http.Handler) step {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasPrefix(r.URL.Path, "/ipfs/") || strings.HasPrefix(r.URL.Path, "/ipns/") {
				next.ServeHTTP(w, r)
				return
			}
			others.ServeHTTP(w, r)
		})
	}
}

// otherPaths serves the built-in pages, and /routing/v1 if the options or the node's settings ask
// for it. kubo serves that by default, but a public listener should not let strangers use the
// node's routing unless its operator allows it.
func otherPaths(o Options, cfg *config.Config, own http.Handler) (http.Handler, error) {
	mux := http.NewServeMux()
	mux.Handle("/", own)
	if !o.RoutingAPI && !cfg.Gateway.ExposeRoutingAPI.WithDefault(false) {
		return mux, nil
	}
	if _, err := corehttp.RoutingOption()(o.Node, nil, mux); err != nil {
		return nil, fmt.Errorf("expose the routing API: %w", err)
	}
	return mux, nil
}

// contentHandler returns boxo's handler for content paths with the built-in listings. It ignores
// host names: see hostRules.
func contentHandler(conf boxo.Config, backend boxo.IPFSBackend, own *pages.Pages) http.Handler {
	conf.DeserializedResponses = true
	conf.PublicGateways = nil
	return own.Listings(mend.Handler(uncounted(conf), backend), mend.Handler(conf, backend))
}

// verifiableHandler returns boxo's handler for the formats that a client can verify.
func verifiableHandler(conf boxo.Config, backend boxo.IPFSBackend) http.Handler {
	conf.DeserializedResponses = false
	conf.PublicGateways = nil
	return mend.Handler(conf, backend)
}

// pageOptions returns the options of the built-in pages.
func pageOptions(o Options, cfg *config.Config, conf boxo.Config, c pages.Content) pages.Options {
	return pages.Options{
		Content:        c,
		Landing:        o.LandingPage,
		Redirect:       rootRedirect(o, cfg),
		Robots:         o.RobotsFile,
		PlainErrors:    conf.DisableHTMLErrors,
		Diagnostics:    conf.DiagnosticServiceURL,
		Entries:        o.Limits.DirectoryEntries,
		ListingTimeout: o.Limits.Retrieval,
		Yield:          limits.Yield,
		Logger:         o.Logger,
	}
}

// rootRedirect returns the target of the path /. The options have precedence over the node's
// settings.
func rootRedirect(o Options, cfg *config.Config) string {
	if o.LandingPage != "" {
		return ""
	}
	return cmp.Or(o.RootRedirect, cfg.Gateway.RootRedirect)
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
