package main

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/tlsfiles"
)

const (
	expiryWarning  = 14 * 24 * time.Hour // before expiry; matches the alert rule
	expiryInterval = 10 * time.Second
	expiryReminder = 24 * time.Hour // between log lines about one certificate
)

// expiryWatcher watches the certificates that the peer does not renew automatically, and the hosts
// of the gateway without one. It also renews the self-signed certificate.
type expiryWatcher struct {
	selfSigned *tlsfiles.SelfSigned // nil: none
	files      *tlsfiles.Reloader   // nil: none
	problems   func(context.Context) (late []api.Certificate, missing []string, err error)
	logger     *slog.Logger

	mu      sync.Mutex
	gateway []api.Certificate // cached, because reading decrypts every certificate
	missing []string
}

// all returns the watched certificates.
func (e *expiryWatcher) all() (all []api.Certificate) {
	if e.files != nil {
		all = e.files.Certificates()
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return append(all, e.gateway...)
}

// uncertified returns the gateway's hosts without a certificate.
func (e *expiryWatcher) uncertified() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.missing
}

// expiringSoon returns the certificates that need a warning.
func (e *expiryWatcher) expiringSoon() []api.Certificate {
	return slices.DeleteFunc(e.all(),
		func(c api.Certificate) bool { return time.Until(c.End) > expiryWarning })
}

func (e *expiryWatcher) renewSelfSigned() error {
	if e.selfSigned == nil {
		return nil
	}
	return e.selfSigned.Maintain()
}

// Serve logs the certificates that expire soon, until ctx ends.
func (e *expiryWatcher) Serve(ctx context.Context) error {
	logged := make(map[api.Certificate]time.Time)
	ctx, loop := loops.Start(ctx, "check the expiry of certificates", loops.Quick)
	defer loop.Stop()
	loop.Begin()
	for ok := true; ok; ok = loop.Sleep(ctx, expiryInterval, nil) {
		late, missing, err := e.problems(ctx)
		loop.Fail(errors.Join(err, e.renewSelfSigned()))
		if err == nil { // the leader logs any error
			e.mu.Lock()
			e.gateway, e.missing = late, missing
			e.mu.Unlock()
		}
		for _, c := range e.expiringSoon() {
			if time.Since(logged[c]) < expiryReminder {
				continue
			}
			level := slog.LevelWarn
			text := "a certificate expires soon; renew it"
			logged[c] = time.Now()
			if time.Now().After(c.End) {
				level = slog.LevelError
				text = "a certificate has expired; renew it"
			}
			e.logger.Log(ctx, level, text, "use", c.Use, "name", c.Name, "until", c.End)
		}
	}
	return nil
}
