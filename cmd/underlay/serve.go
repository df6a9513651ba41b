package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"

	"github.com/underlay/underlay/cmd/underlay/cli"
	"github.com/underlay/underlay/cmd/underlay/meter"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy"
)

// serve runs one peer with its gateway and APIs until ctx ends or one of them fails.
//
// It opens the listeners first, so that a port in use changes nothing on disk. Until the peer is
// open, the gateway answers that it is starting. When ctx ends, the health checks fail for the
// drain delay, so that load balancers choose other peers. Then the servers drain, and the peer
// hands over leadership and closes. env.fatal must end the process.
func serve(ctx context.Context, conf config.Config, logger *slog.Logger,
	env environment) (err error) {
	env.live = env.liveSettings(conf, logger)
	env.figures = meter.New(version())
	files, listeners, err := prepare(&conf, logger)
	if err != nil {
		return err
	}
	defer joinClose(&err, "listeners", listeners)

	gw := gateway.New(listeners.gateway, gatewayListenerOptions(conf, env, logger))
	gatewayServes := begin(ctx, gw.Serve)

	p, err := openPeer(ctx, conf, env, logger)
	if err != nil {
		return errors.Join(err, gw.Close())
	}
	defer joinClose(&err, "peer", p)
	defer joinClose(&err, "gateway", gw)
	denied, err := openGateway(gw, conf, p, env, logger)
	if err != nil {
		return err
	}
	door, err := openEntrance(conf, files, p, logger)
	if err != nil {
		return err
	}
	ending := ctx
	ctx, end := outlive(ctx, env.live.drainDelay, gw.Drain)
	defer end()
	private, err := openAPIs(ctx, ending, conf, p, denied, door, listeners.api, env, logger)
	if err != nil {
		return err
	}

	env.figures.WatchReady(gw.Ready, func() bool { return private.ready() == nil })
	env.figures.WatchCertificates(door.expiry.all)
	withdraw := announce(conf, listeners.api.Addr(), listeners.gateway.Addr(), env, logger)
	defer func() { err = errors.Join(err, withdraw()) }()

	calls, members := p.Calls()
	manager := newNotifier(listeners.gateway.Addr(), p.Ready, logger)
	manager.stopping = func() string { return stopStatus(env.live.drainDelay(), conf.ShutdownTimeout) }
	inside := []func(context.Context) error{
		p.Serve, env.figures.History.Serve, denied.serve, door.registry.Serve, door.expiry.Serve,
		func(ctx context.Context) error {
			return duty.Serve(ctx, p.Office(), logger, duties(p, denied, private, door)...)
		},
		private.surveys.copies.Serve, private.moves.Serve,
		proxy.NewServer(calls, nil, env.requests("members", false, logger, members),
			conf.ShutdownTimeout/4, logger).Serve,
		func(ctx context.Context) error { return manager.Serve(ctx, ending) },
		func(ctx context.Context) error { return greet(ctx, conf, listeners, p.Ready, env) },
	}
	env.live.parts = append(env.live.parts, tuningPart(p), door.part(files.certs),
		denylistPart(denied, env, logger), gatewayPart(gw, p, denied, env, logger))
	inside = append(inside, env.follow(p)...)
	clients := append(private.servers(conf, files, p, listeners, door, env, logger), gatewayServes)
	if listeners.tls != nil {
		clients = append(clients, gw.Secure(listeners.tls, p.TLS()).Serve)
	}
	logServing(conf, p, logger)
	return serveInStages(ctx, inside, clients)
}

// prepare reads the files that the settings name, opens the listeners and prepares the data
// directory. It sets the cluster's secret in conf.
func prepare(conf *config.Config, logger *slog.Logger) (files accessFiles, set *listenerSet,
	err error) {
	if files, err = readAccessFiles(*conf, logger); err != nil {
		return files, nil, err
	}
	if conf.Cluster.Secret, err = conf.Cluster.ReadSecret(); err != nil {
		return files, nil, cli.UsageError{Err: err}
	}
	if set, err = listen(*conf); err != nil {
		return files, nil, err
	}
	if err = errors.Join(settleGateway(*conf, logger), files.makeOwnToken(*conf)); err != nil {
		return files, nil, errors.Join(err, set.Close())
	}
	warnOfOpenSecrets(*conf, logger)
	return files, set, nil
}

func logServing(conf config.Config, p *peer.Peer, logger *slog.Logger) {
	logger.Info("serving", "peer", p.ID(), "node", p.Node().Identity, "data", conf.DataDir,
		"gateway", conf.Gateway.Listen, "api", conf.API.Listen, "rest", conf.API.RESTListen, "psa",
		conf.PSA.Listen, "s3", conf.S3.Listen)
}

// listenerSet holds a peer's HTTP listeners; tls, rest, psa and s3 are nil when they are off.
type listenerSet struct{ gateway, tls, api, rest, psa, s3 net.Listener }

func listen(conf config.Config) (set *listenerSet, err error) {
	set = &listenerSet{}
	defer func() {
		if err != nil {
			err = errors.Join(err, set.Close())
		}
	}()
	for _, l := range []struct {
		setting, addr string
		to            *net.Listener
	}{
		{"gateway.listen", conf.Gateway.Listen, &set.gateway},
		{"gateway.tls_listen", conf.Gateway.TLSListen, &set.tls},
		{"api.listen", conf.API.Listen, &set.api},
		{"api.rest_listen", conf.API.RESTListen, &set.rest},
		{"psa.listen", conf.PSA.Listen, &set.psa},
		{"s3.listen", conf.S3.Listen, &set.s3},
	} {
		if l.addr == "" {
			continue
		}
		if *l.to, err = httpserver.Listen(l.addr); err != nil {
			return set, fmt.Errorf("%s: %w", l.setting, err)
		}
	}
	return set, nil
}

// Close closes all listeners. The servers may have closed some already.
func (s *listenerSet) Close() error {
	var errs []error
	for _, l := range []net.Listener{s.gateway, s.tls, s.api, s.rest, s.psa, s.s3} {
		if l == nil {
			continue
		}
		if err := l.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// joinClose closes c and adds its error to err.
func joinClose(err *error, name string, c io.Closer) {
	if closeErr := c.Close(); closeErr != nil {
		*err = errors.Join(*err, fmt.Errorf("close %s: %w", name, closeErr))
	}
}
