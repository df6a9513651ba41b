package main

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/proxy/console"
	"github.com/underlay/underlay/proxy/psa"
	"github.com/underlay/underlay/proxy/rest"
	"github.com/underlay/underlay/proxy/rpc"
)

// This file converts the settings into the options of the components, which do not import config.

func peerOptions(c config.Config, s sources, env environment, logger *slog.Logger) peer.Options {
	secret, _ := c.Cluster.Secret.Bytes() // validated when loaded; none if empty
	return peer.Options{
		Dir:            c.DataDir,
		Name:           c.Name,
		Listen:         c.Cluster.Listen,
		Announce:       c.Cluster.Announce,
		Secret:         secret,
		Places:         s.places,
		Expect:         c.Cluster.BootstrapExpect,
		Record:         s.record,
		Tuning:         tuning(c),
		ReplicationMin: c.Cluster.ReplicationMin,
		ReplicationMax: c.Cluster.ReplicationMax,
		Heartbeat:      c.Cluster.Heartbeat,
		DeadAfter:      c.Cluster.DeadAfter,
		PinWorkers:     c.Cluster.PinWorkers,
		Tags:           c.Cluster.Tags,
		Slot:           c.Cluster.Slot,
		Machines:       s.machines,
		Public:         c.PublicNetwork,
		Stays:          env.stays,
		Dials:          reach.Networks(config.Prefixes(c.API.DialNetworks)),
		ConfigureIPFS:  func(base *kuboconfig.Config) error { return nodeSettings(c, base) },
		CloseTimeout:   c.ShutdownTimeout / 2,
		Version:        version(),
		Logger:         logging.Named(logger, logging.Peer),
		Tracer:         env.tracer,
		Observe:        env.figures.Consensus(),
		NoteFailure:    rpc.NoteFailure,
		Fatal:          env.fatal,
	}
}

func gatewayOptions(c config.Config, p *peer.Peer, denied *denials, env environment,
	logger *slog.Logger) gateway.Options {
	o := gatewayListenerOptions(c, env, logger)
	o.Removals, o.Domains = p.Removals, p.AnswerDomains
	o.Node, o.NamesOver = p.IPNS().PublicNode(), p.IPNS().Over
	o.Held, o.HeldOnly = p.API().Blocks(), c.Gateway.PinnedOnly
	o.LandingPage, o.RobotsFile, o.RootRedirect = c.Gateway.LandingPage, c.Gateway.RobotsFile,
		c.Gateway.RootRedirect
	o.Hosts, o.CodecConversion, o.RoutingAPI = gatewayHosts(c.Gateway.Hosts),
		c.Gateway.CodecConversion, c.Gateway.RoutingAPI
	o.Policy, o.Metrics, o.BoxoMetrics = denied.policy, env.figures.Registerer(),
		env.figures.BoxoRegisterer()
	o.Published, o.ForBlocks = gatewayNames(p), blocks.ForVisitor
	return o
}

// gatewayNames returns the lookup of published names for the gateway.
func gatewayNames(p *peer.Peer) func(context.Context, string) (gateway.Name, bool) {
	return func(ctx context.Context, address string) (gateway.Name, bool) {
		n, ok := p.IPNS().At(ctx, address)
		if !ok {
			return gateway.Name{}, false
		}
		files := make(map[string]string)
		for _, v := range append(slices.Clip(n.Versions), n.Current()) { // the current one wins
			files[v.Cid] = v.File
		}
		return gateway.Name{Title: n.Called(), Files: files, Preview: n.Current().Label != "",
			Addresses: append([]string{n.Label, n.IPNS}, n.Hosts...)}, true
	}
}

// gatewayListenerOptions returns the options that the gateway needs before the peer is open.
func gatewayListenerOptions(c config.Config, env environment, logger *slog.Logger) gateway.Options {
	return gateway.Options{
		Trust: gateway.Trust{Proxies: config.Prefixes(c.Gateway.TrustedProxies),
			Headers: c.Gateway.TrustedHeaders},
		Limits:          gatewayLimits(c.Gateway),
		CacheBytes:      int64(c.Gateway.CacheMiB) << 20,
		ShutdownTimeout: c.ShutdownTimeout / 2,
		Logger:          logging.Named(logger, logging.Gateway),
		Observe: func(h http.Handler) http.Handler {
			return env.figures.Gateway(env.requests("gateway", true, logger, h))
		},
	}
}

func gatewayLimits(g config.Gateway) gateway.Limits {
	return gateway.Limits{
		Unlimited:         config.Prefixes(g.UnlimitedClients),
		ClientRate:        g.ClientRate,
		ClientBurst:       g.ClientBurst,
		ClientRequests:    g.ClientRequests,
		ClientConnections: g.ClientConnections,
		MaxConnections:    g.MaxConnections,
		Retrieval:         g.RetrievalTimeout,
		Duration:          g.MaxRequestDuration,
		Concurrent:        g.MaxConcurrentRequests,
		SendRate:          g.MinSendRate,
		ReadPause:         g.MaxReadPause,
		PathLength:        g.MaxPathLength,
		PathDepth:         g.MaxPathDepth,
		HeaderBytes:       g.MaxHeaderBytes,
		FileSize:          int64(g.MaxFileSize),
		ResponseSize:      int64(g.MaxResponseSize),
		RangeFileSize:     int64(g.MaxRangeFileSize),
		DirectoryEntries:  g.MaxDirectoryEntries,
	}
}

func gatewayHosts(hosts map[string]config.Host) map[string]gateway.Host {
	rules := make(map[string]gateway.Host, len(hosts))
	for name, h := range hosts {
		rules[name] = gateway.Host{Kind: gateway.Kind(h.Kind), DNSLink: h.ServesDNSLink(), Paths: h.Paths}
	}
	return rules
}

func rpcOptions(c config.Config, p *peer.Peer, l net.Listener, env environment,
	logger *slog.Logger) rpc.Options {
	return rpc.Options{
		Node:     p.Node(),
		Repo:     filepath.Join(c.DataDir, "ipfs"),
		Pinset:   p.API().Here(),
		Keys:     p,
		Peers:    p,
		Collect:  p,
		Settings: p.Settings(),
		Files:    p.Files(),
		Size:     p.RepoStat,
		Ahead:    p.Ahead(),
		Copies:   c.Cluster.ReplicationMax,
		Dials:    reach.Networks(config.Prefixes(c.API.DialNetworks)),
		Listener: l,
		Logger:   logging.Named(logger, logging.API),
		Logs:     env.tail(),
	}
}

func psaOptions(p *peer.Peer, logger *slog.Logger) psa.Options {
	return psa.Options{State: p.Replicated(), Cluster: p.API(),
		Logger: logging.Named(logger, logging.API)}
}

// errEnding makes load balancers stop sending requests while the peer still answers.
var errEnding = errors.New("this peer is about to stop")

// tuning returns the peer's options that can change at run time.
func tuning(c config.Config) peer.Tuning {
	return peer.Tuning{
		AckReplicas: c.Cluster.AckReplicas, AckTimeout: c.Cluster.AckTimeout,
		RepinAfter: c.Cluster.RepinAfter,
		Space:      spaceLimits(c.Storage), VerifyEvery: c.Storage.VerifyEvery,
	}
}

func spaceLimits(s config.Storage) blocks.Limits {
	most, _ := config.ParseSpace(s.Max) // validated when loaded
	cache, _ := config.ParseSpace(s.Cache)
	return blocks.Limits{Max: most.Bytes, Share: most.Share, Cache: cache.Bytes}
}

// readiness returns a function with the reason why the private APIs want no requests, or nil.
func readiness(ending context.Context, p *peer.Peer) func() error {
	return func() error {
		if ending.Err() != nil {
			return errEnding
		}
		return p.Ready()
	}
}

// restOptions takes the context of the listeners, with which streams end.
func restOptions(ctx context.Context, ready func() error, p *peer.Peer, denied *denials,
	asked surveys, logger *slog.Logger) rest.Options {
	return rest.Options{
		Cluster:   p.API(),
		Ready:     ready,
		Caution:   p.Caution,
		Events:    p.Events(),
		Overview:  asked.overview,
		Links:     asked.links,
		Denylist:  denied.list,
		Names:     p.Published(),
		Audit:     p.Audit(),
		Found:     p.Found(),
		Verify:    p.Verify,
		Ending:    ctx,
		Consensus: p.Consensus,
		Peers:     p,
		Logger:    logging.Named(logger, logging.API),
	}
}

// gatewayLinks returns the gateway to which the console links: gateway.public_url, else the first
// of gateway.hosts that serves content. Browsers may not reach this peer's own listener.
func gatewayLinks(conf config.Gateway) console.Gateway {
	_, port, _ := net.SplitHostPort(conf.Listen)
	links := console.Gateway{URL: conf.PublicURL.Bare(), Port: port}
	for _, kind := range []string{config.HostDeserialised, config.HostSubdomain} {
		for _, name := range slices.Sorted(maps.Keys(conf.Hosts)) {
			if conf.Hosts[name].Kind == kind && !strings.Contains(name, "*") && links.URL == "" {
				// A load balancer terminates TLS; see docs/reference/gateway.md.
				links.URL = "https://" + name
			}
		}
	}
	return links
}
