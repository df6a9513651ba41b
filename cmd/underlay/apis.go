package main

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/ipfs/boxo/blockservice"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/health"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/metrics/history"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/moves"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/buckets"
	"github.com/underlay/underlay/proxy/console"
	"github.com/underlay/underlay/proxy/contents"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/overview"
	"github.com/underlay/underlay/proxy/psa"
	"github.com/underlay/underlay/proxy/rest"
	"github.com/underlay/underlay/proxy/rpc"
	"github.com/underlay/underlay/proxy/s3"
	"github.com/underlay/underlay/proxy/unfinished"
	"github.com/underlay/underlay/proxy/webui"
)

// apis are a peer's private APIs, with the parts that they share.
type apis struct {
	registry *access.Registry
	guard    *access.Guard
	buckets  *buckets.Store
	expiry   *expiry
	pinning  *psa.Service
	ready    func() error // returns why this peer should get no requests, or nil
	rpc      *rpc.API
	rest     http.Handler
	s3       http.Handler // nil: off
	console  *console.Console
	copies   *overview.Counter
	moves    *moves.Moves
}

// errEnding makes load balancers stop sending requests while the peer still serves them.
var errEnding = errors.New("this peer is about to stop")

// openAPIs creates the private APIs. They report not ready once ending is cancelled, and their
// streams end with ctx.
func (d *daemon) openAPIs(ctx, ending context.Context) (err error) {
	if err := access.Check(slices.Concat(rest.Routes(), console.Routes(),
		psa.Routes(), rpc.Commands())); err != nil {
		return err
	}
	p := d.peer
	d.ready = func() error {
		if ending.Err() != nil {
			return errEnding
		}
		if err := p.Ready(); err != nil {
			return err
		}
		if s := d.state.Now(); s.Refuses(peerstate.Leader) {
			return s.Private()
		}
		return nil
	}
	if d.rpc, err = rpc.New(d.rpcOptions()); err != nil {
		return err
	}
	if err := d.openS3(); err != nil {
		return err
	}
	d.meter.WatchBuckets(func() ([]string, error) { return d.buckets.Faulty(ctx) })
	d.copies = overview.NewCounter(p.API(), d.log(logging.API))
	d.moves = p.NewMoves(s3.Mover{Buckets: d.buckets})
	vitals := overview.New(self{p, gatewayURL(d.conf.Gateway), d.expiry, d.settings, d.buckets}, p,
		d.copies)
	links := member.NewSurvey(p, "/node/links", time.Second, p.Links)
	hours := member.NewSurvey(p, "/node/hour", history.Interval/2,
		func(context.Context) (history.Hour, error) { return d.meter.History.Hour(), nil })
	cluster := rest.Options{
		Cluster: p.API(), Ready: d.ready, Caution: p.Caution, Events: p.Events(), Overview: vitals,
		Links: links, Denylist: d.denylist, Names: p.Published(), Audit: p.Audit(), Found: p.Found(),
		Verify: p.Verify, Ending: ctx, Consensus: p.Consensus, Peers: p, Moves: d.moves,
		Buckets: d.buckets, HTTPHeaders: d.node.API.HTTPHeaders, Logger: d.log(logging.API),
	}
	d.rest = rest.New(cluster)
	for _, forwarded := range []string{member.ConsensusPath, member.VerifyPath,
		"GET /moves/{id}/problems"} {
		p.Handle(forwarded, d.rest)
	}
	withCredentials := http.NewServeMux()
	withCredentials.Handle("/", d.rest)
	withCredentials.Handle("/access/", d.guard.API())
	d.console = console.New(console.Options{
		Buckets: d.buckets, Overview: vitals.Overview, Pins: p.API(), Names: p.Published(),
		Contents: contents.New(p.API().Describe, p).Describe, Unfinished: unfinished.New(p, p).List,
		Add: rest.NewAdder(cluster).Add, Commands: d.rpc.Clients, API: withCredentials,
		Events: p.Events(), Audit: p.Audit(), Settings: d.settings.shown,
		AccountName: d.guard.AccountName, Links: links.Ask, Hours: hours.Ask,
		Outages:  member.NewSurvey(p, "/node/outages", time.Second, p.Outages).Ask,
		Sessions: d.guard, Gateway: gatewayLinks(d.conf.Gateway), Version: version(),
		Logger: d.log(logging.API),
	})
	return nil
}

func (d *daemon) rpcOptions() rpc.Options {
	c, p := d.conf, d.peer
	o := rpc.Options{
		ForReads: blocks.ForReader,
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
		Listener: d.listeners.api,
		Logger:   d.log(logging.API),
	}
	if d.logs != nil {
		o.Logs = d.logs
	}
	return o
}

// self adds settings, certificates and buckets to this peer's vitals.
type self struct {
	*peer.Peer
	gateway  string // URL
	expiry   *expiry
	settings *settings
	buckets  *buckets.Store
}

// Vitals implements overview.Self.
func (s self) Vitals(ctx context.Context) (wire.Vitals, error) {
	v, err := s.Peer.Vitals(ctx)
	v.FaultyBuckets, _ = s.buckets.Faulty(ctx) // an error must not make this peer look down
	v.Gateway, v.Expiring = s.gateway, s.expiry.soon()
	v.SecretDiffers = s.settings.secretDiffers(s.API().Secrets.Network.Current())
	return v, err
}

// openS3 creates the S3 API, unless it is off.
func (d *daemon) openS3() error {
	if d.listeners.s3 == nil {
		return nil
	}
	api, err := s3.New(s3.Options{Buckets: d.buckets, Keys: d.guard, Region: d.conf.S3.Region,
		Domain: d.conf.S3.Domain, Logger: d.log(logging.API)})
	if err != nil {
		return err
	}
	d.s3 = d.meter.S3(api.Target, api)
	return nil
}

// webUI serves IPFS WebUI, or redirects to the console if its content is unavailable. A private
// cluster asks only its members, so it redirects immediately.
func webUI(conf config.Config, p *peer.Peer) http.Handler {
	blocks := p.Node().Blocks
	if !conf.PublicNetwork {
		blocks = blockservice.New(p.Node().Blockstore, p.API().Blocks())
	}
	return webui.Handler(blocks, webui.Release(), console.Root)
}

// handOver gives the running servers their handlers. It returns the tasks of these servers and
// of the gateway's HTTPS listener. The private APIs get health checks for load balancers.
func (d *daemon) handOver(s *apiServers) []task {
	guarded := func(h http.Handler) http.Handler {
		return d.guard.Wrap(health.Handler(d.ready, h), console.Dialect(access.Private))
	}
	own := proxy.Handler(proxy.Parts{
		RPC: d.rpc.Clients, Pinning: d.pinning.Handler(), Console: d.console,
		WebUI: webUI(d.conf, d.peer), Debug: d.debugging(),
		Metrics: d.meter.Handler(d.logger), REST: d.rest,
	})
	s.api = d.meter.Private(d.guard, console.FromRoot(guarded(own)))
	s.rest = d.meter.Private(d.guard, guarded(d.rest))
	s.psa = d.meter.Pinning(d.guard, d.guard.WrapPinning(health.Handler(d.ready, d.pinning.Handler())))
	s.s3 = d.s3
	if d.listeners.tls == nil {
		return s.serves
	}
	return append(s.serves, d.gateway.Secure(d.listeners.tls, d.peer.TLS()).Serve)
}
