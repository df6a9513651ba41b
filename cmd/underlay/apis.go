package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"

	"github.com/ipfs/boxo/blockservice"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/health"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/moves"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/console"
	"github.com/underlay/underlay/proxy/contents"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/psa"
	"github.com/underlay/underlay/proxy/rest"
	"github.com/underlay/underlay/proxy/rpc"
	"github.com/underlay/underlay/proxy/s3"
	"github.com/underlay/underlay/proxy/unfinished"
	"github.com/underlay/underlay/proxy/webui"
)

// apis are a peer's private APIs.
type apis struct {
	rpc     *rpc.API
	rest    http.Handler
	s3      http.Handler // nil: off
	pinning *psa.Service
	console *console.Console
	surveys surveys
	moves   *moves.Moves
	ready   func() error // the reason why this peer wants no requests
}

// openAPIs creates the private APIs of a peer whose RPC API listens on l. They are not ready after
// the end of ending, and their streams end with ctx.
func openAPIs(ctx, ending context.Context, conf config.Config, p *peer.Peer, denied *denials,
	door *entrance, l net.Listener, env environment, logger *slog.Logger) (apis, error) {
	api, err := rpc.New(rpcOptions(conf, p, l, env, logger))
	if err != nil {
		return apis{}, err
	}
	ready, left := readiness(ending, p), unfinished.New(p, p)
	about := contents.New(p.API().Describe, p)
	asked := newSurveys(self{p, gatewayURL(conf.Gateway), door.expiry}, env.figures,
		logging.Named(logger, logging.API))
	node, err := p.Node().Repo.Config()
	if err != nil {
		return apis{}, fmt.Errorf("read the node's settings: %w", err)
	}
	cluster, pinning := restOptions(ctx, ready, p, denied, asked, logger), psaOptions(p, logger)
	cluster.HTTPHeaders, pinning.HTTPHeaders = node.API.HTTPHeaders, node.API.HTTPHeaders
	moving := p.NewMoves(s3.Mover{Buckets: door.buckets})
	cluster.Moves = moving
	if err := access.Check(slices.Concat(rest.Routes(), console.Routes(),
		psa.Routes(), rpc.Commands())); err != nil {
		return apis{}, err
	}
	objects, err := openS3(conf.S3, door, ready, env, logger)
	if err != nil {
		return apis{}, err
	}
	cluster.Buckets = door.buckets
	clusterAPI := rest.New(cluster)
	for _, forwarded := range []string{member.ConsensusPath, member.VerifyPath,
		"GET /moves/{id}/problems"} {
		p.Handle(forwarded, clusterAPI)
	}
	pages, err := console.New(console.Options{
		Buckets:  door.buckets,
		Overview: asked.overview, Pins: p.API(), Contents: about, Unfinished: left,
		Names: p.Published(), AccountName: door.guard.AccountName,
		Adder: rest.NewAdder(cluster), Commands: api.Clients, API: withCredentials(clusterAPI,
			door.guard.API()),
		Links: asked.links, Hours: asked.hours, Events: p.Events(),
		Outages: asked.outages, Audit: p.Audit(), Settings: env.live.shown,
		Sessions: door.guard, Gateway: gatewayLinks(conf.Gateway), Version: version(),
		Logger: logging.Named(logger, logging.API),
	})
	if err != nil {
		return apis{}, err
	}
	return apis{
		rpc: api, rest: clusterAPI, moves: moving, pinning: psa.New(pinning), s3: objects,
		console: pages, surveys: asked, ready: ready,
	}, nil
}

// withCredentials adds the API for credentials to the REST API.
func withCredentials(cluster, credentials http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", cluster)
	mux.Handle("/access/", credentials)
	return mux
}

// webUI serves IPFS WebUI, or redirects to the console without its content. A private cluster asks
// only its members, and redirects at once.
func webUI(conf config.Config, p *peer.Peer) http.Handler {
	blocks := p.Node().Blocks
	if !conf.PublicNetwork {
		blocks = blockservice.New(p.Node().Blockstore, p.API().Blocks())
	}
	return webui.Handler(blocks, webui.Release(), console.Root)
}

// servers returns a server for each listener of the private APIs, with health checks for load
// balancers.
func (a apis) servers(conf config.Config, files accessFiles, p *peer.Peer, listeners *listenerSet,
	door *entrance, env environment, logger *slog.Logger) (servers []func(context.Context) error) {
	own := proxy.Handler(proxy.Parts{
		RPC: a.rpc.Clients, Pinning: a.pinning.Handler(), Console: a.console,
		WebUI:   webUI(conf, p),
		Debug:   a.debugging(files, p, env),
		Metrics: env.figures.Handler(logger), REST: a.rest,
	})
	for l, h := range map[net.Listener]http.Handler{
		listeners.api: env.figures.Private(door.guard,
			console.FromRoot(door.clients(health.Handler(a.ready, own)))),
		listeners.rest: env.figures.Private(door.guard, door.clients(health.Handler(a.ready, a.rest))),
		listeners.psa: env.figures.Pinning(door.guard,
			door.pinning(health.Handler(a.ready, a.pinning.Handler()))),
	} {
		if l != nil {
			h = env.requests("api", false, logger, h)
			servers = append(servers, proxy.NewServer(l, files.tls(), h, conf.ShutdownTimeout/2,
				logging.Named(logger, logging.HTTP)).Serve)
		}
	}
	if a.s3 != nil {
		servers = append(servers, proxy.NewServer(listeners.s3, files.tls(), a.s3, conf.ShutdownTimeout/2,
			logging.Named(logger, logging.HTTP)).Serve)
	}
	return servers
}
