package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/cmd/underlay/meter"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/runfile"
	"github.com/underlay/underlay/internal/tlsfiles"
	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/shared/cdn"
	"github.com/underlay/underlay/peer/shared/denylist"
	"github.com/underlay/underlay/proxy"
)

// daemon is a running peer with its gateway and APIs. serve fills it from top to bottom.
type daemon struct {
	*process
	conf      config.Config // as of startup, with the cluster's secret
	loopback  string        // see loopbackAdvice
	tokens    tokens
	certs     *tlsfiles.Reloader // nil: no TLS
	automatic *automaticTLS      // nil without api.tls_automatic
	listeners *listenerSet
	state     *peerstate.Tracker
	meter     *meter.Meter
	traffic   *traffic.Meter
	writes    *proxy.Writes
	gateway   *gateway.Gateway
	peer      *peer.Peer
	node      *kuboconfig.Config // as of startup
	policy    *policy.Policy
	exchange  *exchange.Exchange
	denylist  *denylist.Denylist
	purger    *cdn.Purger
	lists     *cdn.DenylistPurges
	apis
	features
	runFile  *runfile.Entry // nil: none
	reloaded chan struct{}  // has a token after a reload of the settings

	kuboWarnings kuboWarnings
}

// task runs until its context ends.
type task = func(context.Context) error

// serve runs one peer with its gateway and APIs until ctx ends or one of them fails.
//
// It opens the listeners first, so that a port in use changes nothing on disk. Until the peer is
// open, they report that it is starting. When ctx ends, the health checks fail for the
// drain delay, so that load balancers choose other peers. Then the servers drain, and the peer
// hands over leadership and closes. pr.fatal must end the process.
func (pr *process) serve(ctx context.Context) (err error) {
	d := &daemon{process: pr, conf: *pr.settings.current.Load(), meter: meter.New(version()),
		state: peerstate.New(peerstate.Starting), reloaded: make(chan struct{}, 1)}
	ctx = loops.WithSet(ctx, &d.meter.Loops)
	d.writes = proxy.NewWrites(d.log(logging.API), d.meter.CountWrite)
	if err := d.readSecrets(); err != nil {
		return cli.UsageError{Err: err}
	}
	d.listeners, err = listen(d.conf)
	if err != nil {
		return err
	}
	defer joinClose(&err, "listeners", d.listeners)
	if err := d.prepareDataDir(); err != nil {
		return err
	}
	if d.automatic != nil { // commands need the certificate even to learn that the peer is starting
		d.writeRunFile()
		defer d.closeRunFile(&err)
	}
	warnOfOpenSecrets(d.conf, d.logger)
	if d.loopback = loopbackAdvice(ctx, d.conf.Cluster); d.loopback != "" {
		d.logger.Warn("peers on other machines cannot dial this one", "reason", d.loopback)
	}

	d.openTraffic(ctx)
	defer joinClose(&err, "traffic meter", d.traffic)
	d.gateway = gateway.New(d.listeners.gateway, d.gatewayListenerOptions(d.conf))
	gatewayServes := startTask(ctx, d.gateway.Serve)
	servers := d.startServers(ctx)
	defer joinClose(&err, "servers", servers)
	if err := d.openPeer(ctx); err != nil {
		return errors.Join(err, d.gateway.Close())
	}
	defer joinClose(&err, "peer", d.peer)
	defer joinClose(&err, "features", &d.features)
	defer joinClose(&err, "gateway", d.gateway)
	ending := ctx
	defer context.AfterFunc(ending, d.peer.BeginStop)()
	ctx, end := withDelayedCancel(ctx, d.settings.drainDelay, d.gateway.Drain)
	defer end()
	d.ready = d.readiness(ending)
	if err := d.openServices(ctx); err != nil {
		return err
	}
	d.watchMetrics(ctx)
	defer joinClose(&err, "metrics", d.meter)
	d.writeRunFile()
	defer d.closeRunFile(&err)
	background := d.tasks(ending)
	clients := append(d.installHandlers(servers), gatewayServes)
	d.logger.Info("serving", "peer", d.peer.ID(), "node", d.peer.Node().Identity,
		"data", d.conf.DataDir, "gateway", d.conf.Gateway.Listen, "api", d.conf.API.Listen,
		"rest", d.conf.API.RESTListen, "psa", d.conf.PSA.Listen, "s3", d.conf.S3.Listen)
	return serveInStages(ctx, background, clients)
}

// prepareDataDir writes the files that must exist before the listeners serve.
func (d *daemon) prepareDataDir() error {
	if err := markGatewayLocal(d.conf.DataDir, d.logger); err != nil {
		return err
	}
	d.recordNetwork()
	if err := d.tokens.createAdmin(d.conf); err != nil || d.automatic == nil {
		return err
	}
	return d.automatic.openSelfSigned(d.conf.DataDir, d.conf.Name, d.listeners, d.logger)
}

// openServices opens the features, the gateway and the private APIs on the open peer.
func (d *daemon) openServices(ctx context.Context) (err error) {
	d.node, err = d.peer.Node().Repo.Config()
	if err != nil {
		return fmt.Errorf("read the node's settings: %w", err)
	}
	d.warnOfSettings()
	d.openPurges()
	if err := d.openCoreAPIs(ctx); err != nil {
		return err
	}
	if err := d.openFeatures(); err != nil {
		return err
	}
	if d.automatic != nil {
		d.automatic.sites.Store(d.sites)
	}
	if err := d.openGateway(); err != nil {
		return err
	}
	if err := d.completeAPIs(ctx); err != nil {
		return err
	}
	if d.onOpen != nil {
		d.onOpen(d)
	}
	return nil
}

// watchMetrics registers the metrics that are read from the open parts.
func (d *daemon) watchMetrics(ctx context.Context) {
	d.meter.Watch(d.peer)
	d.meter.WatchLog(d.logs.Dropped)
	d.meter.WatchReady(d.gateway.Ready, func() bool { return d.ready() == nil })
	d.meter.WatchCluster(d.leadersOverview, d.peer.TransferTotals)
	d.meter.WatchCertificates(d.expiry.all, d.expiry.uncertified)
	d.meter.WatchBuckets(func() ([]string, error) { return d.s3.Buckets().Faulty(ctx) })
	d.meter.WatchMirrors(func() ([]api.Mirror, error) {
		return d.mirrors.List(consensus.WithStale(authz.AsOperator(ctx)))
	})
	d.meter.WatchTraffic(d.trafficVitals)
	d.meter.WatchPurges(d.purgeHealth)
	d.meter.WatchBackups(func() *api.BackupVitals { return d.backups.Health(ctx) }, d.peer.Now)
}

// leaderTasks lists everything that only the leader does for the cluster, apart from the membership
// management inside package consensus.
func (d *daemon) leaderTasks() []leadertask.Task {
	own := append(d.purger.LeaderTasks(), d.overview.RefreshTask(), d.cold.Task())
	return slices.Concat(d.peer.LeaderTasks(), own, d.features.leaderTasks())
}

// tasks returns everything that runs alongside the client-facing servers.
func (d *daemon) tasks(ending context.Context) []task {
	p := d.peer
	manager := newNotifier(d.listeners.gateway.Addr(), p.Ready, d.logger)
	manager.stopping = func() string {
		return stopStatus(d.settings.drainDelay(), d.conf.ShutdownTimeout)
	}
	tasks := []task{
		p.Serve, d.meter.History.Serve, d.policy.Serve, d.denylist.Serve, d.lists.Serve,
		d.expiry.Serve, d.overview.Serve, d.printBanner, d.maintainRunFile,
		func(ctx context.Context) error { return p.FollowState(ctx, d.enforceRules) },
		func(ctx context.Context) error {
			return leadertask.Serve(ctx, p.Leadership(), d.logger, d.leaderTasks()...)
		},
		d.membersServer().Serve,
		func(ctx context.Context) error { return manager.Serve(ctx, ending) },
		func(ctx context.Context) error { return d.settings.Serve(ctx, d.hangups, d.prepareReload) },
	}
	if d.conf.IsVolunteer() {
		tasks = append(tasks, d.serveVolunteer)
	}
	if d.notices != nil {
		tasks = append(tasks,
			func(ctx context.Context) error { return d.notices.Serve(ctx, d.stop, p.YieldLeadership) })
	}
	return append(tasks, d.features.tasks()...)
}

// enforceRules applies the settings and denials that the peer has received while catching up.
// Kubo's own authorizations are settings, which a peer with a new disk did not have at its start.
func (d *daemon) enforceRules(ctx context.Context) error {
	// This fails on a full disk, where the API must still work to free space.
	if err := d.peer.Settings().Enforce(ctx); err != nil {
		d.logger.Error("the settings made through the API are not in force", "error", err)
	}
	node, err := d.peer.Node().Repo.Config()
	if err != nil {
		return fmt.Errorf("read the node's settings: %w", err)
	}
	d.guard.UseKubo(node.API.Authorizations)
	return d.denylist.Enforce(ctx)
}

// instrument adds logs, traces and recovery from panics to h.
func (d *daemon) instrument(server string, public bool, h http.Handler) http.Handler {
	return request.Handler(request.Options{Server: server, Public: public,
		Logger: d.log(logging.Requests), Tracer: d.tracer, Panicked: d.meter.Panics(server)}, h)
}

// joinClose closes c and adds its error to err.
func joinClose(err *error, name string, c io.Closer) {
	if closeErr := c.Close(); closeErr != nil {
		*err = errors.Join(*err, fmt.Errorf("close %s: %w", name, closeErr))
	}
}
