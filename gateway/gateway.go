package gateway

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/traffic"
)

// Server limits that are not configurable.
const (
	readHeaderTimeout = 10 * time.Second
	idleTimeout       = 75 * time.Second
	// shutdownMargin is how long before the shutdown deadline waiting requests get a response.
	shutdownMargin = time.Second
)

// Options configure a gateway. Pointers, functions and interfaces are required.
type Options struct {
	Node *core.IpfsNode // the real node, with its local pinner; the caller closes it

	// WrapNames wraps the gateway's own name system, so that it resolves the same names as the node's.
	// The gateway has one only with Gateway.NoFetch.
	WrapNames func(namesys.NameSystem) namesys.NameSystem

	// Sites has the published names.
	Sites Sites
	// Private serves links that no cache may keep, by their paths below gatewayconf.PrivatePath. It
	// may be empty.
	Private map[string]http.Handler

	// Hosts define the content of each host name, in addition to the node's Gateway.PublicGateways.
	// Names are in lower case and without ports. See gatewayconf.OtherHosts for wildcards.
	Hosts map[string]Host
	// PublicHost is the host name in the links to this gateway, in lower case; may be empty.
	// Replace must not change it.
	PublicHost string
	// RootRedirect is the target of the path /; empty: the node's Gateway.RootRedirect.
	RootRedirect string
	// CodecConversion converts data into the requested codec, like the node's
	// Gateway.AllowCodecConversion.
	CodecConversion bool
	// RoutingAPI is like the node's Gateway.ExposeRoutingAPI. If either is true, /routing/v1 searches
	// the network. If both are unset, it responds from Directory.
	RoutingAPI config.Flag
	Directory  Directory
	// ProviderURL is the URL at which other nodes may fetch blocks; empty: none. See Gateway.Provider.
	ProviderURL string
	// MemberExchange fetches blocks that other members of the cluster hold, and no others. These
	// blocks count as cached.
	MemberExchange exchange.Interface
	// HeldOnly serves only content of this node and MemberExchange. All other content is 404 without a
	// search.
	HeldOnly bool
	// Access defines which requests get which content.
	Access Access
	Pins   Pins
	// Key returns the name of the valid gateway key with this SHA-256. It must not block.
	Key func(hash [sha256.Size]byte) (name string, ok bool)
	// ForBlocks marks the contexts with which blocks are fetched for visitors.
	ForBlocks func(context.Context) context.Context
	// WithoutGateways marks the contexts whose blocks must not be requested from other gateways.
	WithoutGateways func(context.Context) context.Context
	Cold            Cold

	// LandingPage is an HTML file for the path /. If it is empty, the path leads to RootRedirect, to
	// the node's Gateway.RootRedirect, or to a built-in page.
	LandingPage string
	// RobotsFile is served as /robots.txt; empty: a default that excludes crawlers from content.
	RobotsFile string

	Trust     Trust // proxies whose headers name the client
	Limits    Limits
	Unlimited []netip.Prefix // clients exempt from per-client limits
	// Traffic paces, bounds and counts the responses; may be nil.
	Traffic *traffic.Meter
	// Removals changes after content was removed from this peer, which invalidates the popular-file
	// cache.
	Removals func() uint64
	// CacheBytes is the memory for popular files. 0 is a sixteenth of the available memory, a negative
	// value turns the cache off.
	CacheBytes int64
	// ShutdownTimeout is how long running responses may continue after Serve's context has ended.
	ShutdownTimeout time.Duration

	// State tells whether Policy has the cluster's denials; nil: it always has.
	State *peerstate.Tracker
	// Policy denies content. The caller runs its Serve.
	Policy *policy.Policy

	// Observe wraps the whole handler.
	Observe func(http.Handler) http.Handler
	// Metrics and BoxoMetrics register the gateway's own metrics and those with boxo's names.
	Metrics, BoxoMetrics prometheus.Registerer
	Logger               *slog.Logger
	Loops                *loops.Set // gets the background work; may be nil
}

// Gateway is a listening public gateway. Any goroutine may call its methods.
type Gateway struct {
	*httpserver.Server
	serverOptions httpserver.Options
	active        atomic.Pointer[setup]
	publicLink    atomic.Pointer[dnsLink] // see publicSite
	ready         readiness
	refusals      *prometheus.CounterVec
	stopping      context.Context // ends shortly before the shutdown deadline
	stop          context.CancelFunc
	stopDelay     time.Duration // from the start of a shutdown to the call of stop

	background *limits.Background // compresses files, runs prefetches, and refreshes publicLink
	prefetcher *limits.Prefetcher
}

// setup holds a gateway's current options, and the handler and cache built from them.
type setup struct {
	Options
	handler  http.Handler
	cache    *hot.Cache // nil before Open
	provider provider
	public   *publicSite // nil before Open
}

// New returns a gateway on the listener l, which it owns from then on. It serves nothing before
// Serve. Before Open it returns 503 for everything except /healthz. The caller must call Close,
// even after Serve has returned. New uses only the options Trust, Limits, Unlimited, Observe,
// State, ShutdownTimeout and Logger.
func New(l net.Listener, o Options) *Gateway {
	g := &Gateway{refusals: newRefusals(), background: limits.NewBackground()}
	g.prefetcher = limits.NewPrefetcher(g.background)
	g.ready.peer = peerstate.OrReady(o.State)
	g.stopping, g.stop = context.WithCancel(context.Background())
	g.stopDelay = o.ShutdownTimeout - min(shutdownMargin, o.ShutdownTimeout/4)
	starting := withSteps(http.HandlerFunc(refuseStarting), keepPrivate, headers(nil),
		g.ready.serveHealth)
	g.active.Store(&setup{Options: o, handler: starting})
	g.serverOptions = httpserver.Options{
		Name: "gateway",
		Handler: o.Observe(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			g.active.Load().handler.ServeHTTP(w, r)
		})),
		ClearHTTP2:        true,
		Tunnels:           true,
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    o.Limits.MaxHeaderBytes,
		WriteTimeout:      writeTimeout(o.Limits),
		Connections:       g.connections(o.Limits),
		Grace:             o.ShutdownTimeout,
		Logger:            o.Logger,
	}
	g.Server = httpserver.New(l, g.serverOptions)
	return g
}

// Open makes the gateway serve the content of the options' node. It may be called once, even while
// Serve is running. Call Close before closing the node.
func (g *Gateway) Open(o Options) error {
	first, err := g.newSetup(o)
	if err != nil {
		return fmt.Errorf("open gateway on %s: %w", g.Addr(), err)
	}
	if o.PublicHost != "" {
		g.watchPublicSite(first.public, o.Loops)
	}
	g.active.Store(first)
	if err := o.Metrics.Register(collector{g}); err != nil {
		return fmt.Errorf("register the gateway's metrics: %w", err)
	}
	g.ready.opened.Store(true)
	return nil
}

// Replace prepares new options and returns a function that puts them into effect for later
// requests. The popular-file cache and the per-client counters are reset. Some limits keep the
// values given to New: the number of connections, the header size, and the timeout for unpaced
// responses.
func (g *Gateway) Replace(o Options) (use func(), err error) {
	next, err := g.newSetup(o)
	if err != nil {
		return nil, fmt.Errorf("prepare gateway on %s: %w", g.Addr(), err)
	}
	return func() { g.active.Store(next) }, nil
}

// Provider returns the address at which other nodes can fetch the cluster's blocks from this
// gateway, or nil if the options in effect allow none.
func (g *Gateway) Provider() ma.Multiaddr { return g.active.Load().provider.addr }

// Secure returns a server that serves the gateway over TLS. It owns l, and counts its connections
// separately. The caller runs its Serve as long as the gateway's.
func (g *Gateway) Secure(l net.Listener, conf *tls.Config) *httpserver.Server {
	o := g.serverOptions
	o.Name = "gateway over TLS"
	o.TLS = conf
	o.ClearHTTP2 = false
	o.Tunnels = false
	return httpserver.New(l, o)
}

// Ready reports whether load balancers may send requests, like /readyz.
func (g *Gateway) Ready() bool { return g.ready.check() == nil }

// Drain makes /readyz return 503, so that load balancers use other peers. Everything else is still
// served. Drain does not block.
func (g *Gateway) Drain() { g.ready.draining.Store(true) }

// Serve handles requests until ctx ends or Close is called. When ctx ends, it drains and refuses
// new connections. Requests that are running, or still arrive on open connections, get
// Options.ShutdownTimeout to finish. Shortly before it expires, requests still waiting for content
// are asked to retry elsewhere. Serve then aborts the rest and returns nil. It may be called once.
// An error means that the listener failed, or that an aborted handler did not return.
func (g *Gateway) Serve(ctx context.Context) error {
	log := g.serverOptions.Logger
	log.Info("gateway serving", "address", g.Addr().String())
	defer g.stop()
	defer context.AfterFunc(ctx, func() {
		g.Drain()
		time.AfterFunc(g.stopDelay, g.stop)
	})()
	err := g.Server.Serve(ctx)
	log.Info("gateway stopped")
	return err
}

// Close stops serving immediately, frees the port, and waits for Serve and for the files that are
// being compressed or fetched. It may be called more than once.
func (g *Gateway) Close() error {
	defer g.background.Close()
	return g.Server.Close()
}
