package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/discover"
	"github.com/underlay/underlay/internal/kubernetes"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/members/genesis"
	"github.com/underlay/underlay/peer/shared/denylist"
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
		Expect:         expectedFounders(c),
		Tuning:         tuning(c),
		ReplicationMin: c.Cluster.ReplicationMin,
		ReplicationMax: c.Cluster.ReplicationMax,
		Heartbeat:      c.Cluster.Heartbeat,
		DeadAfter:      c.Cluster.DeadAfter,
		PinWorkers:     c.Cluster.PinWorkers,
		Tags:           c.Cluster.Tags,
		MaxVoters:      c.Cluster.Voters,
		Edge:           c.Cluster.Edge,
		Slot:           c.Cluster.Slot,
		Public:         c.PublicNetwork,
		Volunteer:      c.IsVolunteer(),
		SitesDomain:    c.Gateway.SitesDomain,
		State:          d.state,
		KeepCluster:    d.keepCluster,
		Dials:          reach.Networks(config.Prefixes(c.API.DialNetworks)),
		Traffic:        d.traffic,
		Denies:         d.deniesBlock,
		CheckCold:      d.coldKeyCheck(),
		CheckIPFS:      config.CheckIPFSValues,
		OnIPFSChange:   d.warnOfKuboSettings,
		CloseTimeout:   c.ShutdownTimeout / 2,
		Version:        version(),
		Logger:         d.log(logging.Peer),
		Tracer:         d.tracer,
		Observe:        d.meter.Consensus,
		NoteFailure:    rpc.NoteFailure,
		Fatal:          d.fatal,
	}
	o.PublicByDefault = c.IsPublicByDefault()
	if o.Cold, err = d.coldOptions(); err != nil {
		return err
	}
	cloud, err := openCloud(ctx, c)
	if err != nil {
		return err
	}
	public := d.publicAddress(ctx, cloud)
	o.ConfigureIPFS = func(base *kuboconfig.Config) error { return nodeSettings(c, public, base) }
	if err := addSources(c.Cluster, cloud, &o); err != nil {
		return err
	}
	d.uploads = d.uploadBudget()
	o.EndPausedUploads = d.uploads.EndPaused
	d.peer, err = peer.Open(ctx, o)
	if err != nil {
		return fmt.Errorf("open peer: %w", err)
	}
	return nil
}

// expectedFounders returns cluster.bootstrap_expect, except in the later pods of a StatefulSet. All
// pods have the same settings, so several new ones could otherwise found a second cluster.
func expectedFounders(c config.Config) int {
	pod, _ := kubernetes.ParsePod(c.Name) // validated when loaded
	if c.Cloud == "kubernetes" && pod.Number >= c.Cluster.BootstrapExpect {
		return members.NeverFound
	}
	return c.Cluster.BootstrapExpect
}

// openCloud returns nil unless a setting needs AWS.
func openCloud(ctx context.Context, conf config.Config) (*aws.Cloud, error) {
	c := conf.Cluster
	if conf.Cloud != "ec2" && c.Genesis == "" &&
		!slices.ContainsFunc(c.Peers, func(p string) bool { return discover.KindOf(p) == "ec2" }) {
		return nil, nil
	}
	return aws.Open(ctx)
}

// publicAddress returns the public address of an EC2 machine, or the zero value. It changes when
// the machine is stopped, so each start reads it. A peer can work without it.
func (d *daemon) publicAddress(ctx context.Context, cloud *aws.Cloud) netip.Addr {
	if d.conf.Cloud != "ec2" || !d.conf.PublicNetwork {
		return netip.Addr{}
	}
	addr, err := cloud.PublicAddress(ctx)
	if err != nil {
		d.logger.Warn("cannot announce this machine's public address, so other nodes may not reach "+
			"it; restart the peer", "error", err)
	}
	return addr
}

// addSources sets the options for discovering the other members, and the founding members of a new
// cluster.
func addSources(c config.Cluster, cloud *aws.Cloud, o *peer.Options) (err error) {
	if cloud != nil && c.Slot != "" {
		o.Machines = cloud
	}
	if name, ok := strings.CutPrefix(c.Genesis, "ssm:"); ok {
		o.Record = genesis.NewRecord(cloud.Parameter(name))
	}
	if len(c.Peers) > 0 {
		o.Discovery, err = discover.Parse(c.Peers, net.DefaultResolver, cloud)
		if err != nil {
			return fmt.Errorf("cluster.peers: %w", err)
		}
	}
	return nil
}

// tuning returns the peer's options that can change at run time.
func tuning(c config.Config) peer.Tuning {
	most, _ := config.ParseSpace(c.Storage.Max) // validated when loaded
	cache, _ := config.ParseSpace(c.Storage.Cache)
	var cold config.Space
	if c.Storage.Cold != "" {
		cold, _ = config.ParseSpace(c.Storage.ColdMax)
	}
	return peer.Tuning{
		AckReplicas: c.Cluster.AckReplicas, AckTimeout: c.Cluster.AckTimeout,
		DrainDelay: c.DrainDelay,
		RepinAfter: c.Cluster.RepinAfter, VerifyEvery: c.Storage.VerifyEvery,
		Space: blocks.Limits{Max: most.Bytes, Share: most.Share, Cache: cache.Bytes, Cold: cold.Bytes},
	}
}

// openGateway loads the denylists on this peer's disk and the cluster's own list, and then opens
// the gateway.
func (d *daemon) openGateway() (err error) {
	d.policy = policy.Open(d.policyOptions(d.conf))
	o := denylist.Options{State: d.peer.Replicated(), Apply: d.deny, RuleFor: d.sites.RuleFor,
		Logger: d.log(logging.Gateway)}
	d.denylist, err = denylist.Open(o)
	if err != nil {
		return err
	}
	if d.exchange, err = ipfs.Members(d.peer.Node()); err != nil {
		return err
	}
	d.useGateways(d.conf)
	if err := d.gateway.Open(d.gatewayOptions(d.conf)); err != nil {
		return fmt.Errorf("open gateway: %w", err)
	}
	d.peer.AnnounceGateway(d.gateway.Provider())
	return nil
}

// useGateways makes the node fetch blocks from other gateways, except denied blocks.
func (d *daemon) useGateways(c config.Config) {
	d.exchange.UseGateways(exchange.Gateways{URLs: c.Fetch.Gateways, Logger: d.log(logging.Blocks),
		Denied: d.deniesBlock})
}

func (d *daemon) deniesBlock(c cid.Cid) bool { return d.policy.Block(c).Denied }

// deny applies the cluster's replicated denylist to the gateway's policy.
func (d *daemon) deny(rules []api.DenyRule) error {
	entries := make([]policy.Entry, len(rules))
	for i, r := range rules {
		entries[i] = policy.Entry{Rule: r.Rule, Status: r.Status}
	}
	err := d.policy.SetEntries(entries)
	if d.conf.Gateway.HasCDN() {
		d.lists.Applied(rules, !d.state.Now().Refuses(peerstate.Rules))
	}
	return err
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
		Changed:  d.listsChanged(),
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
	if dir := userDenylistDir(lookup); dir != "" {
		dirs = append(dirs, dir)
	}
	return append(dirs, "/etc/ipfs/denylists")
}

func (d *daemon) gatewayOptions(c config.Config) gateway.Options {
	o := d.gatewayListenerOptions(c)
	p := d.peer
	g := c.Gateway
	o.Limits = c.GatewayLimits(d.node)
	o.Removals = p.Removals
	o.Traffic = d.traffic
	o.Sites = d.sites
	o.Private = d.features.gatewayHandlers()
	o.Node = p.IPNS().PublicNode()
	o.WrapNames = p.IPNS().PublicNameSystem
	o.MemberExchange = p.API().Blocks()
	o.HeldOnly = g.PinnedOnly
	o.Access = gateway.Access{WithoutKey: g.WithoutKey, Origins: g.AllowedOrigins,
		Addresses: config.Prefixes(g.AllowedAddresses)}
	o.Key = d.guard.GatewayKey
	o.LandingPage = g.LandingPage
	o.RobotsFile = g.RobotsFile
	o.RootRedirect = g.RootRedirect
	o.CodecConversion = g.CodecConversion
	o.RoutingAPI = g.RoutingAPI
	o.Directory = p.Directory()
	o.Pins = p.Directory()
	if g.Announce {
		o.ProviderURL = string(g.PublicURL)
	}
	o.Policy = d.policy
	o.Metrics = d.meter.Registry
	o.BoxoMetrics = d.meter.Boxo
	o.Hosts = g.Hosts
	o.PublicHost = g.PublicURL.Host()
	o.ForBlocks = blocks.ForVisitor
	o.Cold.Identified = blocks.Identified
	if cold := ipfs.ColdReads(p.Node()); cold.Enabled() {
		o.Cold.Hints, o.Cold.Refuse = cold, blocks.WithoutCold
	}
	o.WithoutGateways = exchange.WithoutGateways
	return o
}

// gatewayListenerOptions returns the options that the gateway needs before the peer is open.
func (d *daemon) gatewayListenerOptions(c config.Config) gateway.Options {
	return gateway.Options{
		Trust:           gateway.Trust{Proxies: c.Gateway.Proxies(), Headers: c.Gateway.TrustedHeaders},
		State:           d.state,
		Limits:          c.Gateway.Limits,
		Unlimited:       config.Prefixes(c.Gateway.UnlimitedClients),
		CacheBytes:      int64(c.Gateway.CacheMiB) << 20,
		ShutdownTimeout: c.ShutdownTimeout / 2,
		Logger:          d.log(logging.Gateway),
		Loops:           &d.meter.Loops,
		Observe: func(h http.Handler) http.Handler {
			return d.meter.Gateway(d.instrument("gateway", true, d.shedClients(h)))
		},
	}
}
