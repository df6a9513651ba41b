package gateway

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core/corehttp"

	"github.com/underlay/underlay/gateway/content"
	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/gateway/pages"
)

// step is one layer between a request and the content. It handles the request or passes it on.
type step func(next http.Handler) http.Handler

// withSteps puts steps before a handler. A request passes through them in list order, its response
// in reverse.
func withSteps(last http.Handler, steps ...step) http.Handler {
	for _, s := range slices.Backward(steps) {
		last = s(last)
	}
	return last
}

// newSetup returns the handler for all public requests, and the parts that it uses.
func (g *Gateway) newSetup(o Options) (*setup, error) {
	if o.Node == nil {
		return nil, errors.New("no node given")
	}
	cfg, err := o.Node.Repo.Config()
	if err != nil {
		return nil, fmt.Errorf("read the node's settings: %w", err)
	}
	o.Limits = withNodeSettings(o.Limits, cfg.Gateway)
	resolver, err := nameSystem(o, cfg)
	if err != nil {
		return nil, err
	}
	hosts := newHostRules(cfg.Gateway, o.Hosts)
	public := &publicSite{resolver, hosts.watchedHost(o.PublicHost), o.Sites, &g.publicLink,
		lookupInterval(cfg.Ipns.MaxCacheTTL.WithDefault(config.DefaultIpnsMaxCacheTTL))}
	c, err := g.contentOptions(o, cfg, public)
	if err != nil {
		return nil, err
	}
	provider := newProvider(o, cfg.Gateway, hosts)
	limit := g.limits(o)
	others, err := otherPaths(o, cfg, public.uncachedWhileUnknown(c.Pages),
		limit.Concurrency(newRouting(o, hosts, provider)))
	if err != nil {
		return nil, err
	}
	names := newLocator(o, c.Backend, hosts, provider, public, others)
	c.Prefetch = limit.Prefetch
	entry := newGate(o, cfg.Gateway)
	c.IsPin = entry.isCertainPin
	if !entry.isOpen() {
		c.Admit = entry.admit
	}
	files, err := content.New(c)
	if err != nil {
		return nil, err
	}
	return &setup{o, g.handler(o, cfg.Gateway, c.Pages, names, limit, entry, files), c.Cache,
		provider, public}, nil
}

// handler lists the steps of a request.
func (g *Gateway) handler(o Options, gw config.Gateway, own *pages.Pages, names locator,
	limit *limits.Options, entry *gate, files *content.Handler) http.Handler {
	hosts := names.hosts
	privateLinks := names.privateLinks(o.Private, limit.Concurrency)
	meter := meterTraffic(o, own, hosts, limit)
	senders := newVisitors(o)
	serve := func(w http.ResponseWriter, r *http.Request) {
		files.Serve(w, o.Cold.identify(senders, r), originOf(r))
	}

	return withSteps(http.HandlerFunc(serve),
		hosts.takeKey,           // no page or foreign host gets a key
		echoCDNCheck,            // a check of the CDN can tell fresh responses
		keepPrivate,             // no cache keeps anything of a private link
		headers(gw.HTTPHeaders), // cross-origin pages can read every response
		identifyClient(o),       // client, host and scheme are right behind any proxy
		withCanonicalHost,       // each host has one canonical name
		g.ready.serveHealth,     // health checks work however busy the gateway is
		errorPages(o, own),      // errors have the client's format, and are not cached
		g.ready.requireDenials,  // a peer that may not know the denials serves nothing
		limit.Clients,           // each client has limits
		catchUp(o.Sites),        // acknowledged names and denials are in force
		o.Sites.Wrap,            // certificate challenges, domain checks, HTTPS
		uploadLinks(o.Private),  // they need no key, no allowance and no slot
		meter,                   // all other responses count towards the peer's traffic
		// Cached files skip the steps below, if the host needs no lookup or is a known name.
		shortCircuit(func(w http.ResponseWriter, r *http.Request) bool {
			if hosts.servesFiles(r) {
				return files.ServeCached(w, r, r.URL.Path, content.Origin{})
			}
			path, origin, known := names.cache.translate(r)
			return known && files.ServeCached(w, r, path, origin)
		}),
		withCleanPath,           // before host names become a part of paths
		privateLinks,            // they have no content path, and bypass the cache
		entry.requireKey,        // a closed gateway serves strangers nothing else
		names.builtinPages(own), // gateway hosts have built-in pages
		protocolLinks,           // ipfs:// links become paths
		resolveDotSegments,      // a host that lists its paths sees the one that is served
		names.locate,            // from here on, all requests have a content path
		resolveDotSegments,      // the same for denials, now that a website's path has its root
		o.Policy.Wrap,           // denied paths cost no work
		// Cached files of the other hosts need no slot either.
		shortCircuit(func(w http.ResponseWriter, r *http.Request) bool {
			return !hosts.servesFiles(r) && files.ServeCached(w, r, r.URL.Path, originOf(r))
		}),
		limit.Concurrency, // concurrent requests are bounded
	)
}

// shortCircuit passes on the requests that a function has not handled.
func shortCircuit(handled func(http.ResponseWriter, *http.Request) bool) step {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !handled(w, r) {
				next.ServeHTTP(w, r)
			}
		})
	}
}

// catchUp holds requests back while this peer renews its lease.
func catchUp(s Sites) step {
	return shortCircuit(func(_ http.ResponseWriter, r *http.Request) bool {
		s.CatchUp(r.Context())
		return false
	})
}

// identifyClient determines the client of a request.
func identifyClient(o Options) step {
	return func(next http.Handler) http.Handler { return forwarded.New(o.Trust, o.Logger, next) }
}

// withCleanPath redirects to the path without empty or dot segments.
func withCleanPath(next http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", next)
	return mux
}

// otherPaths serves the built-in pages and /routing/v1. kubo searches the network there by default,
// but a public listener should not let the public use the node's routing unless its operator allows
// it.
func otherPaths(o Options, cfg *config.Config, own, local http.Handler) (http.Handler, error) {
	mux := http.NewServeMux()
	mux.Handle("/", own)
	switch kubos := cfg.Gateway.ExposeRoutingAPI; {
	case o.RoutingAPI == config.True, kubos == config.True:
		if _, err := corehttp.RoutingOption()(o.Node, nil, mux); err != nil {
			return nil, fmt.Errorf("expose the routing API: %w", err)
		}
	case o.RoutingAPI == config.Default && kubos == config.Default:
		mux.Handle(routingPath, local)
	}
	return mux, nil
}
