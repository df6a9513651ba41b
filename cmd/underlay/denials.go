package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/denylist"
)

// denials has the rules for denied content, with the cluster's own list.
type denials struct {
	policy *policy.Policy
	list   *denylist.Denylist
}

// openGateway opens the gateway after loading the denylists.
func openGateway(gw *gateway.Gateway, conf config.Config, p *peer.Peer, env environment,
	logger *slog.Logger) (*denials, error) {
	d, err := openDenials(conf, p, env, logger)
	if err != nil {
		return nil, err
	}
	if err := gw.Open(gatewayOptions(conf, p, d, env, logger)); err != nil {
		return nil, fmt.Errorf("open gateway: %w", err)
	}
	return d, nil
}

// openDenials loads the denylists on this peer's disk and the cluster's own list.
func openDenials(conf config.Config, p *peer.Peer, env environment,
	logger *slog.Logger) (*denials, error) {
	d := &denials{policy: policy.Open(policyOptions(conf, env.lookup, logger))}
	o := denylist.Options{State: p.Replicated(), Apply: d.apply,
		Logger: logging.Named(logger, logging.Gateway)}
	if conf.Gateway.PurgeURL != "" {
		o.Purge = denylist.Hook{URL: conf.Gateway.PurgeURL, TokenFile: conf.Gateway.PurgeTokenFile}.Purge
	}
	var err error
	d.list, err = denylist.Open(o)
	return d, err
}

func policyOptions(c config.Config, lookup func(string) (string, bool),
	logger *slog.Logger) policy.Options {
	if _, err := os.Stat(c.Gateway.DenylistDir); err != nil && c.Gateway.DenylistDir != "" {
		logger.Warn("no list of gateway.denylist_dir is in force; create the directory, or correct "+
			"the setting", "directory", c.Gateway.DenylistDir, "error", err)
	}
	return policy.Options{
		Dirs:     denylistDirs(c, lookup),
		URLs:     c.Gateway.Denylists,
		Interval: c.Gateway.DenylistInterval,
		Keep:     filepath.Join(c.DataDir, "fetched-denylists"),
		Status:   c.Gateway.DeniedStatus,
		Logger:   logging.Named(logger, logging.Gateway),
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

func (d *denials) apply(rules []wire.DenyRule) error {
	entries := make([]policy.Entry, len(rules))
	for i, r := range rules {
		entries[i] = policy.Entry{Rule: r.Rule, Status: r.Status}
	}
	return d.policy.SetEntries(entries)
}

// serve reloads changed lists until ctx ends.
func (d *denials) serve(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return d.policy.Serve(ctx) })
	g.Go(func() error { return d.list.Serve(ctx) })
	return g.Wait()
}
