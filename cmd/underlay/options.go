package main

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	kuboconfig "github.com/ipfs/kubo/config"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/discover"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/certs"
	"github.com/underlay/underlay/peer/denylist"
	"github.com/underlay/underlay/peer/domains"
	"github.com/underlay/underlay/peer/genesis"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/rpc"
)

// This file converts the settings into the options of the peer and the gateway, which do not
// import config.

func (d *daemon) openPeer(ctx context.Context) (err error) {
	c := d.conf
	secret, _ := c.Cluster.Secret.Bytes() // validated when loaded; nil if empty
	o := peer.Options{
		Dir:            c.DataDir,
		Name:           c.Name,
		Listen:         c.Cluster.Listen,
		Announce:       c.Cluster.Announce,
		Secret:         secret,
		Expect:         c.Cluster.BootstrapExpect,
		Tuning:         tuning(c),
		ReplicationMin: c.Cluster.ReplicationMin,
		ReplicationMax: c.Cluster.ReplicationMax,
		Heartbeat:      c.Cluster.Heartbeat,
		DeadAfter:      c.Cluster.DeadAfter,
		PinWorkers:     c.Cluster.PinWorkers,
		Tags:           c.Cluster.Tags,
		Slot:           c.Cluster.Slot,
		Public:         c.PublicNetwork,
		State:          d.state,
		Stays:          d.stays,
		Dials:          reach.Networks(config.Prefixes(c.API.DialNetworks)),
		ConfigureIPFS:  func(base *kuboconfig.Config) error { return nodeSettings(c, base) },
		CloseTimeout:   c.ShutdownTimeout / 2,
		Version:        version(),
		Logger:         d.log(logging.Peer),
		Tracer:         d.tracer,
		Observe:        d.meter.Consensus,
		NoteFailure:    rpc.NoteFailure,
		Fatal:          d.fatal,
	}
	if err := addSources(ctx, c, &o); err != nil {
		return err
	}
	if o.Sites, err = siteOptions(c.Gateway, d.settings); err != nil {
		return wrongSettings(err)
	}
	if d.peer, err = peer.Open(ctx, o); err != nil {
		return fmt.Errorf("open peer: %w", err)
	}
	return nil
}

// addSources sets the options for discovering the other members, and the founding members of a new
// cluster.
func addSources(ctx context.Context, conf config.Config, o *peer.Options) (err error) {
	var cloud *aws.Cloud
	c := conf.Cluster
	if conf.Cloud == "ec2" || c.Genesis != "" ||
		slices.ContainsFunc(c.Peers, func(p string) bool { return discover.KindOf(p) == "ec2" }) {
		if cloud, err = aws.Open(ctx); err != nil {
			return err
		}
		if c.Slot != "" {
			o.Machines = cloud
		}
	}
	if name, ok := strings.CutPrefix(c.Genesis, "ssm:"); ok {
		o.Record = genesis.NewRecord(cloud.Parameter(name))
	}
	if len(c.Peers) > 0 {
		if o.Discovery, err = discover.Parse(c.Peers, net.DefaultResolver, cloud); err != nil {
			return fmt.Errorf("cluster.peers: %w", err)
		}
	}
	return nil
}

// siteOptions returns the options for published names, their domains and their certificates.
func siteOptions(g config.Gateway, live *settings) (o peer.Sites, err error) {
	o.Account = access.OwnerNamed
	if g.PurgeURL != "" {
		o.Purge = denylist.Hook{URL: g.PurgeURL, TokenFile: g.PurgeTokenFile}.PurgeNames
	}
	o.Domains = domains.Settings{Gateway: gatewayURL(g), Sites: g.SitesDomain, Resolver: g.DNSServer,
		Hosts: func() []string { return slices.Collect(maps.Keys(live.now.Load().Gateway.Hosts)) }}
	if g.TLSListen == "" {
		return o, nil
	}
	// Without a port in the gateway's URL, visitors use the standard ports, which may be forwarded.
	if u, err := url.Parse(o.Domains.Gateway); err == nil && u.Port() != "" && u.Port() != "80" {
		_, o.Domains.HTTPPort, _ = net.SplitHostPort(g.Listen) // validated when loaded
		if _, o.Domains.HTTPSPort, _ = net.SplitHostPort(g.TLSListen); u.Scheme == "https" {
			o.Domains.HTTPSPort = u.Port()
		}
	}
	o.HTTPS = &certs.Settings{Directory: string(g.ACMEDirectory), Email: g.ACMEEmail, HTTP: g.Listen,
		HTTPS: g.TLSListen}
	o.HTTPS.Roots, err = g.ReadACMERoots()
	return o, err
}

// tuning returns the peer's options that can change at run time.
func tuning(c config.Config) peer.Tuning {
	most, _ := config.ParseSpace(c.Storage.Max) // validated when loaded
	cache, _ := config.ParseSpace(c.Storage.Cache)
	return peer.Tuning{
		AckReplicas: c.Cluster.AckReplicas, AckTimeout: c.Cluster.AckTimeout,
		RepinAfter: c.Cluster.RepinAfter, VerifyEvery: c.Storage.VerifyEvery,
		Space: blocks.Limits{Max: most.Bytes, Share: most.Share, Cache: cache.Bytes},
	}
}

// openGateway loads the denylists on this peer's disk and the cluster's own list, and then opens
// the gateway.
func (d *daemon) openGateway() (err error) {
	d.policy = policy.Open(d.policyOptions(d.conf))
	o := denylist.Options{State: d.peer.Replicated(), Apply: d.deny, Logger: d.log(logging.Gateway)}
	if g := d.conf.Gateway; g.PurgeURL != "" {
		o.Purge = denylist.Hook{URL: g.PurgeURL, TokenFile: g.PurgeTokenFile}.Purge
	}
	if d.denylist, err = denylist.Open(o); err != nil {
		return err
	}
	if err := d.gateway.Open(d.gatewayOptions(d.conf)); err != nil {
		return fmt.Errorf("open gateway: %w", err)
	}
	return nil
}

// deny applies the cluster's own list.
func (d *daemon) deny(rules []wire.DenyRule) error {
	entries := make([]policy.Entry, len(rules))
	for i, r := range rules {
		entries[i] = policy.Entry{Rule: r.Rule, Status: r.Status}
	}
	return d.policy.SetEntries(entries)
}

func (d *daemon) policyOptions(c config.Config) policy.Options {
	if _, err := os.Stat(c.Gateway.DenylistDir); err != nil && c.Gateway.DenylistDir != "" {
		d.logger.Warn("no list of gateway.denylist_dir is in force; create the directory, or correct "+
			"the setting", "directory", c.Gateway.DenylistDir, "error", err)
	}
	return policy.Options{
		Dirs:     denylistDirs(c, d.lookup),
		URLs:     c.Gateway.Denylists,
		Interval: c.Gateway.DenylistInterval,
		CopyDir:  filepath.Join(c.DataDir, "fetched-denylists"),
		Status:   c.Gateway.DeniedStatus,
		Logger:   d.log(logging.Gateway),
	}
}

// denylistDirs returns gateway.denylist_dir and kubo's own directories, so that the gateway and the
// node deny the same content.
func denylistDirs(c config.Config, lookup func(string) (string, bool)) []string {
	dirs := []string{c.DenylistDir()}
	if lookup == nil { // a test, which must not read the machine's lists
		return dirs
	}
	if home, ok := lookup("XDG_CONFIG_HOME"); ok && home != "" {
		dirs = append(dirs, filepath.Join(home, "ipfs", "denylists"))
	} else if home, ok := lookup("HOME"); ok && home != "" {
		dirs = append(dirs, filepath.Join(home, ".config", "ipfs", "denylists"))
	}
	return append(dirs, "/etc/ipfs/denylists")
}

func (d *daemon) gatewayOptions(c config.Config) gateway.Options {
	o, p, g := d.gatewayListenerOptions(c), d.peer, c.Gateway
	o.Removals, o.Domains = p.Removals, p.AnswerDomains
	o.Node, o.NamesOver = p.IPNS().PublicNode(), p.IPNS().Over
	o.Held, o.HeldOnly = p.API().Blocks(), g.PinnedOnly
	o.LandingPage, o.RobotsFile, o.RootRedirect = g.LandingPage, g.RobotsFile, g.RootRedirect
	o.CodecConversion, o.RoutingAPI = g.CodecConversion, g.RoutingAPI
	o.Policy, o.Metrics, o.BoxoMetrics = d.policy, d.meter.Registry, d.meter.Boxo
	o.Published, o.IsSite, o.ForBlocks = d.publishedName, siteHosts(g), blocks.ForVisitor
	o.Hosts = g.Hosts
	return o
}

// siteHosts returns a matcher for subdomains of gateway.sites_domain, except the gateway's own.
func siteHosts(g config.Gateway) func(host string) bool {
	own, err := url.Parse(gatewayURL(g))
	return func(host string) bool {
		_, domain, _ := strings.Cut(host, ".")
		_, listed := g.Hosts[host]
		return domain != "" && domain == g.SitesDomain && !listed &&
			err == nil && host != own.Hostname()
	}
}

// publishedName looks up a published name for the gateway.
func (d *daemon) publishedName(ctx context.Context, address string) (gateway.Name, bool, error) {
	n, ok, err := d.peer.IPNS().At(ctx, address)
	if err != nil || !ok {
		return gateway.Name{}, false, err
	}
	files := make(map[string]string)
	for _, v := range append(slices.Clip(n.Versions), n.Current()) { // the current one wins
		files[v.Cid] = v.File
	}
	return gateway.Name{Title: n.Called(), Files: files, Preview: n.Current().Label != "",
		Addresses: append([]string{n.Label, n.IPNS}, n.Hosts...)}, true, nil
}

// gatewayListenerOptions returns the options that the gateway needs before the peer is open.
func (d *daemon) gatewayListenerOptions(c config.Config) gateway.Options {
	return gateway.Options{
		Trust: gateway.Trust{Proxies: config.Prefixes(c.Gateway.TrustedProxies),
			Headers: c.Gateway.TrustedHeaders},
		State:           d.state,
		Limits:          c.Gateway.Limits,
		Unlimited:       config.Prefixes(c.Gateway.UnlimitedClients),
		CacheBytes:      int64(c.Gateway.CacheMiB) << 20,
		ShutdownTimeout: c.ShutdownTimeout / 2,
		Logger:          d.log(logging.Gateway),
		Observe: func(h http.Handler) http.Handler {
			return d.meter.Gateway(d.requests("gateway", true, h))
		},
	}
}
