package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/boxo/blockservice"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/coldstores"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/overview"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/rest"
	"github.com/underlay/underlay/proxy/rpc"
	"github.com/underlay/underlay/proxy/upload"
)

// apis are a peer's private APIs, with the parts that they share.
type apis struct {
	ready    func() error // returns why this peer should get no requests, or nil
	rpc      *rpc.API
	rest     http.Handler
	private  http.Handler // everything on the private listener, for authorized requests
	uploads  *upload.Budget
	expiry   *expiryWatcher
	overview *overview.Collector
	cold     *coldstores.Stores
	links    *link.Survey[api.Links]
}

// errStopping makes load balancers stop sending requests while the peer still serves them.
var errStopping = errors.New("this peer is about to stop")

// readiness returns the check for load balancers, which fails once ending is cancelled.
func (d *daemon) readiness(ending context.Context) func() error {
	return func() error {
		if ending.Err() != nil {
			return errStopping
		}
		if err := cmp.Or(d.peer.Ready(), d.state.Withdrawn()); err != nil {
			if d.loopback != "" {
				return fmt.Errorf("%w; %s", err, d.loopback)
			}
			return err
		}
		if s := d.state.Now(); s.Refuses(peerstate.Leader) {
			return s.PrivateError()
		}
		return nil
	}
}

// openCoreAPIs creates the parts of the private APIs that features build on.
func (d *daemon) openCoreAPIs(ending context.Context) (err error) {
	p := d.peer
	d.rpc, err = rpc.New(d.rpcOptions(ending))
	if err != nil {
		return err
	}
	d.overview = overview.New(overviewSource{p, d}, p, p.API(), d.log(logging.API))
	d.openColdStores()
	d.links = link.NewSurvey(p, "/node/links", time.Second, p.Links)
	return nil
}

// routes returns the routes and commands of the core and of all features.
func (d *daemon) routes() []access.Route {
	return slices.Concat(rest.Routes(), d.features.routes(), access.CommandRoutes(rpc.Commands()))
}

// completeAPIs adds the features to the private APIs, whose streams end with ctx. It returns an
// error if other hosts can reach the APIs and there is no credential.
func (d *daemon) completeAPIs(ctx context.Context) error {
	if err := d.guard.UseRoutes(d.routes()); err != nil {
		return err
	}
	if d.guard.LocksOut(accessTerms(d.conf, d.tokens)) {
		return cli.UsageError{Err: errNoCredentials(d.conf)}
	}
	d.expiry = &expiryWatcher{files: d.certs, problems: d.sites.CertificateProblems, logger: d.logger}
	if d.automatic != nil {
		d.expiry.selfSigned = d.automatic.selfSigned
	}
	d.rest = rest.New(d.restOptions(ctx))
	for _, route := range d.routes() {
		if route.Forwarded {
			d.peer.Handle(route.Pattern, d.rest)
		}
	}
	d.private = proxy.Handler(proxy.Parts{
		RPC: d.rpc.Clients, REST: d.rest, Features: d.features.handlers(),
		WebUI: webUI(d.conf, d.peer), Debug: member.LocalOnly(d.debugHandler()),
		Metrics: member.LocalOnly(d.meter.Handler(d.logger)),
	})
	return nil
}

func (d *daemon) restOptions(ending context.Context) rest.Options {
	p := d.peer
	return rest.Options{
		Cluster: p.API(), Peers: p, Ready: d.ready, Caution: d.overview.Caution, Stopping: ending,
		Candidates: d.overview.Candidates,
		Events:     p.Events(), Audit: p.Audit(), Announcements: p.Public(),
		Verify: p.Verify, Erase: d.erase, Consensus: p.Consensus, IsSpare: p.IsSpare,
		Overview: d.overview, Links: d.links, Denylist: d.denylist, Routes: d.features.restRoutes(),
		Traffic: link.NewMethod(p, "/node/traffic", link.CallTimeout, d.trafficReport),
		Cold:    d.cold,
		Backups: p, Accounts: d.guard, Replicator: p, Upgrader: p, LeaderSelector: p.Lead(),
		HTTPHeaders: d.node.API.HTTPHeaders, Logger: d.log(logging.API),
	}
}

// erase adds the expiry of the present backups to the results of an erasure.
func (d *daemon) erase(ctx context.Context, local bool) (done api.Erasure, err error) {
	done.Peers, err = d.peer.Erase(ctx, local)
	if b := d.settings.current.Load().Backup; b.To != "" && b.Every > 0 {
		// Only the days and months that have a snapshot count.
		const day = 24 * time.Hour
		done.BackupsUntil = time.Now().Add(max(time.Duration(max(1, b.KeepLast))*b.Every,
			time.Duration(b.KeepDaily)*max(day, b.Every),
			time.Duration(b.KeepMonthly)*max(31*day, b.Every)))
	}
	return done, err
}

func (d *daemon) rpcOptions(ending context.Context) rpc.Options {
	c := d.conf
	p := d.peer
	o := rpc.Options{
		ForReads: blocks.ForReader,
		Node:     p.Node(),
		Repo:     filepath.Join(c.DataDir, "ipfs"),
		Pinset:   p.Pinset().ForNode(),
		Keys:     p,
		Peers:    p,
		Collect:  p,
		Settings: p.Settings(),
		Files:    p.Files(),
		Size:     p.RepoStat,
		Prefetch: p.Prefetcher(), Unpinned: p.Public().Unpinned,
		Writes:   p.Pinset(),
		Copies:   p.DefaultCopies,
		Stores:   p.KnownStores,
		Dials:    reach.Networks(config.Prefixes(c.API.DialNetworks)),
		Listener: d.listeners.api,
		Logger:   d.log(logging.API),

		Agreement: p.API().Membership, Balanced: c.API.BehindBalancer, Stopping: ending,
	}
	if d.logs != nil {
		o.Logs = d.logs
	}
	return o
}

// overviewSource adds the daemon's settings, certificates and purges to this peer's api.Vitals.
type overviewSource struct {
	*peer.Peer
	d *daemon
}

// Vitals implements overview.Self.
func (s overviewSource) Vitals(ctx context.Context) (api.Vitals, error) {
	v, err := s.Peer.Vitals(ctx)
	v.Volunteer = s.d.conf.IsVolunteer()
	v.Purges = s.d.purgeHealth()
	v.Traffic = s.d.trafficVitals()
	if v.Cold != nil {
		v.Cold.Endpoint = strings.TrimSuffix(s.d.conf.Storage.S3Endpoint.Bare(), "/")
	}
	v.Gateway = gatewayURL(s.d.conf.Gateway)
	v.Expiring = s.d.expiry.expiringSoon()
	v.Uncertified = s.d.expiry.uncertified()
	v.SecretDiffers = s.d.settings.secretDiffers(s.Secrets().Network.Current())
	return v, err
}

// SettingDigests implements overview.Self.
func (s overviewSource) SettingDigests() map[string]string {
	digests := s.d.settings.current.Load().Digests()
	digests[overview.AdminToken] = ""
	if token := *s.d.settings.adminToken.Load(); token != "" {
		digests[overview.AdminToken] = s.Secrets().Digest(string(token))
	}
	return digests
}

// Cluster implements overview.Self.
func (s overviewSource) Cluster(ctx context.Context) (placement.Cluster, error) {
	return s.API().Membership.Cluster(ctx)
}

// leadersOverview returns the latest overview if this peer leads, and otherwise the zero value.
func (d *daemon) leadersOverview() api.Overview {
	if !d.peer.Replicated().Leads() {
		return api.Overview{}
	}
	return d.overview.Latest()
}

// webUI serves IPFS WebUI, or redirects to the console if its content is unavailable. A private
// cluster queries only its members, so it redirects immediately.
func webUI(conf config.Config, p *peer.Peer) http.Handler {
	blocks := p.Node().Blocks
	if !conf.PublicNetwork {
		blocks = blockservice.New(p.Node().Blockstore, p.API().Blocks())
	}
	return rpc.WebUI(blocks, rpc.WebUIRelease(), console.Root)
}

// installHandlers gives the running servers their handlers. It returns the tasks of these servers
// and of the gateway's HTTPS listener. The private APIs get health checks for load balancers.
func (d *daemon) installHandlers(s *apiServers) []task {
	dialect := console.Dialect(accounts.Private)
	guarded := func(h http.Handler) http.Handler {
		h = d.uploads.Admit(d.allowPausedListings(h), d.uploadCost, dialect)
		return d.guard.Wrap(httpserver.Health(d.ready, h), dialect)
	}
	s.api = d.meter.Private(d.guard, console.FromRoot(guarded(d.private)))
	s.rest = d.meter.Private(d.guard, guarded(d.rest))
	pinning := d.uploads.Admit(d.pinning.Handler(), pinningCost, accounts.Pinning)
	pinning = httpserver.Health(d.ready, pinning)
	s.psa = d.meter.Pinning(d.guard, d.guard.WrapPinning(pinning))
	if api := d.s3.Handler(); api != nil {
		s.s3 = d.meter.S3(api.Target, api)
	}
	if d.listeners.tls == nil {
		return s.serves
	}
	return append(s.serves, d.gateway.Secure(d.listeners.tls, d.sites.TLS()).Serve)
}
