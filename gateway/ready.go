package gateway

import (
	"errors"
	"net/http"
	"sync/atomic"

	"github.com/underlay/underlay/internal/health"
)

var (
	errStarting = errors.New("starting: the node is not open yet")
	errDraining = errors.New("draining: this peer is about to stop")
)

// readiness reports to load balancers whether this gateway accepts requests. It depends only on
// this process, because immutable content stays available without the other peers.
type readiness struct {
	opened, draining atomic.Bool
}

// why returns the reasons why the gateway is not ready, or nil.
func (r *readiness) why() error {
	var reasons []error
	if !r.opened.Load() {
		reasons = append(reasons, errStarting)
	}
	if r.draining.Load() {
		reasons = append(reasons, errDraining)
	}
	return errors.Join(reasons...)
}

// answer serves /healthz and /readyz before next. On content hosts these paths belong to the
// content.
func (r *readiness) answer(next http.Handler) http.Handler {
	asked := health.Handler(r.why, next)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if path := req.URL.Path; (path == "/healthz" || path == "/readyz") && !isContentHost(req.Host) {
			asked.ServeHTTP(w, req)
			return
		}
		next.ServeHTTP(w, req)
	})
}

// notYet handles requests before the gateway has content.
func notYet(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Retry-After", "1")
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, "this peer is starting", http.StatusServiceUnavailable)
}
