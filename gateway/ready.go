package gateway

import (
	"errors"
	"net/http"
	"sync/atomic"

	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/internal/peerstate"
)

var errDraining = errors.New("draining: this peer is about to stop")

// errStarting returns the reason for a refusal before Open.
func errStarting() error { return (&peerstate.State{Phase: peerstate.Starting}).PublicError() }

// readiness reports to load balancers whether this gateway accepts requests. It needs the cluster's
// denials but no leader, because immutable content stays available without the other peers.
type readiness struct {
	opened, draining atomic.Bool
	peer             *peerstate.Tracker
}

// check returns the reasons why the gateway is not ready, or nil.
func (r *readiness) check() error {
	var reasons []error
	if !r.opened.Load() {
		reasons = append(reasons, errStarting())
	} else if s := r.peer.Now(); s.Refuses(peerstate.Rules) {
		reasons = append(reasons, s.PublicError())
	}
	if r.draining.Load() {
		reasons = append(reasons, errDraining)
	} else if err := r.peer.Withdrawn(); err != nil {
		reasons = append(reasons, err)
	}
	return errors.Join(reasons...)
}

// serveHealth serves /healthz and /readyz before next. On content hosts these paths belong to the
// content.
func (r *readiness) serveHealth(next http.Handler) http.Handler {
	health := httpserver.Health(r.check, next)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if path := req.URL.Path; (path == "/healthz" || path == "/readyz") && !isContentHost(req.Host) {
			health.ServeHTTP(w, req)
			return
		}
		next.ServeHTTP(w, req)
	})
}

// requireDenials refuses requests while this peer may not know which content is denied.
func (r *readiness) requireDenials(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if s := r.peer.Now(); s.Refuses(peerstate.Rules) {
			unavailable(w, s.PublicError())
			return
		}
		next.ServeHTTP(w, req)
	})
}

// refuseStarting handles requests before the gateway has content.
func refuseStarting(w http.ResponseWriter, _ *http.Request) { unavailable(w, errStarting()) }

func unavailable(w http.ResponseWriter, why error) {
	w.Header().Set("Retry-After", "1")
	w.Header().Set("Cache-Control", "no-store")
	pages.Explain(w, pages.NotReady(why))
	http.Error(w, why.Error(), http.StatusServiceUnavailable)
}
