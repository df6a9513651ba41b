package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// settings are the settings of a running peer, and can be reloaded.
type settings struct {
	current atomic.Pointer[config.Config]
	latest  atomic.Pointer[config.Config] // includes values that need a restart
	shared  atomic.Pointer[string]        // the SharedDigest of current, which is read every second
	read    func() (config.Config, error)
	logger  *slog.Logger

	adminToken atomic.Pointer[config.Secret] // see useTokens
}

// preparer checks new settings and the files that they name. Nothing changes until use is called.
type preparer func(was, now config.Config) (use func(), err error)

func newSettings(conf config.Config, read func() (config.Config, error),
	logger *slog.Logger) *settings {
	s := &settings{read: read, logger: logger}
	s.store(conf, conf)
	s.useTokens(conf, tokens{})
	return s
}

func (s *settings) store(current, latest config.Config) {
	s.current.Store(&current)
	s.latest.Store(&latest)
	s.shared.Store(new(current.SharedDigest()))
}

// useTokens records the admin token in use, which the members compare. A token that the peer has
// generated for api.require_token differs on purpose, and counts as none.
func (s *settings) useTokens(conf config.Config, t tokens) {
	if conf.API.AdminToken == "" && conf.API.AdminTokenFile == "" {
		t.admin = ""
	}
	s.adminToken.Store(&t.admin)
}

// drainDelay returns how long the listeners stay open after shutdown begins.
func (s *settings) drainDelay() time.Duration { return s.current.Load().DrainDelay }

// secretDiffers reports whether the settings name a secret that is unreadable or not in use.
func (s *settings) secretDiffers(inUse []byte) bool {
	cluster := s.latest.Load().Cluster
	if info, err := os.Stat(cluster.SecretFile); err == nil && !info.Mode().IsRegular() {
		return false // a pipe cannot be read again
	}
	secret, err := cluster.ReadSecret()
	if err != nil {
		return true
	}
	raw, _ := secret.Bytes() // nil if it is empty
	return secret != "" && !bytes.Equal(raw, inUse)
}

// forConsole returns the settings for the console.
func (s *settings) forConsole() (list []console.Setting, err error) {
	all, err := s.current.Load().Values()
	if err != nil {
		return nil, err
	}
	for _, one := range all {
		list = append(list, console.Setting{Path: one.Path, Value: one.Value, Source: one.Source,
			Doc: one.Doc, Default: one.Source == "default"})
	}
	return list, nil
}

// Serve reloads the settings at each signal until ctx ends.
func (s *settings) Serve(ctx context.Context, signals <-chan os.Signal, prepare preparer) error {
	ctx, loop := loops.Start(ctx, "reload the settings", loops.Quick)
	defer loop.Stop()
	for {
		select {
		case <-signals:
			loop.Begin()
			s.reload(prepare)
			loop.End()
		case <-ctx.Done():
			return nil
		}
	}
}

// reload applies all changes, or none if there is an error.
func (s *settings) reload(prepare preparer) {
	next, err := s.read()
	if err != nil {
		s.refuse(err)
		return
	}
	was := *s.current.Load()
	now, changed, waiting := was.Reload(next)
	use, err := prepare(was, now)
	// Some new values need a restart, so the mix of old and new is validated too.
	if err := errors.Join(now.Validate(), err); err != nil {
		s.refuse(err)
		return
	}
	s.store(now, next)
	use()
	s.logger.Info("reloaded the settings and the files that they name", "changed", changed)
	if len(waiting) > 0 {
		s.logger.Warn("some changed settings need a restart", "settings", waiting)
	}
}

// refuse logs each error on its own line.
func (s *settings) refuse(err error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, err := range joined.Unwrap() {
			s.refuse(err)
		}
		return
	}
	s.logger.Error("the new settings are invalid; keeping the old ones", "error", err)
}

// prepareReload validates new settings, and returns the function that applies them.
func (d *daemon) prepareReload(was, now config.Config) (use func(), err error) {
	useAccess, err := d.prepareAccess(now)
	if err != nil {
		err = fmt.Errorf("access: %w", err)
	}
	useGateway := func() {}
	// A new handler has an empty cache, so the old one stays unless its settings or files may differ.
	if g := now.Gateway; !reflect.DeepEqual(was.Gateway, g) || g.LandingPage+g.RobotsFile != "" ||
		was.GatewayLimits(d.node) != now.GatewayLimits(d.node) {
		var failure error
		useGateway, failure = d.gateway.Replace(d.gatewayOptions(now))
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("gateway: %w", failure))
		}
	}
	return func() {
		if !reflect.DeepEqual(was.Log, now.Log) { // otherwise keep levels set through the API
			_ = logging.SetLevels(now.Log.Level, now.Log.Levels) // already validated
		}
		d.peer.Tune(tuning(now))
		d.traffic.Set(now.Traffic.Limits())
		_ = d.updateRunFile() // maintainRunFile retries
		useAccess()
		d.policy.Replace(d.policyOptions(now))
		d.useGateways(now)
		useGateway()
		d.peer.AnnounceGateway(d.gateway.Provider())
		d.warnOfSettings()
		syncs.Notify(d.reloaded)
	}, err
}

// warnOfSettings logs the settings that are unsafe, or have no effect.
func (d *daemon) warnOfSettings() {
	for _, warning := range d.settings.current.Load().Warnings() {
		d.logger.Warn("a setting is unsafe", "reason", warning)
	}
	d.warnOfKuboSettings()
}

// prepareAccess reads the tokens and certificates again.
func (d *daemon) prepareAccess(now config.Config) (use func(), err error) {
	tokens, err := readTokens(now)
	if err != nil {
		return nil, err
	}
	terms := accessTerms(now, tokens)
	useCerts := func() {}
	if d.guard.LocksOut(terms) {
		return nil, errNoCredentials(now)
	}
	if d.certs != nil {
		useCerts, err = d.certs.Replace(certificates(now.API, d.automatic))
	}
	return func() {
		useCerts()
		d.guard.Use(terms)
		d.settings.useTokens(now, tokens)
	}, err
}
