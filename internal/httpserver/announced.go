package httpserver

import (
	"context"
	"net/http"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// This file serves balancers that check a peer before each request, and never retry a request.
// Without a drain delay, the listener could close between the check and the request.

const (
	// requestFollowsHeader marks such a check. deploy/nginx/underlay.conf sends it.
	requestFollowsHeader = "X-Underlay-Request-Follows"
	// announcedWait is how long a stopping server keeps accepting connections after such checks.
	announcedWait = time.Second
)

// noteAnnouncement records whether r announces another request.
func (s *Server) noteAnnouncement(r *http.Request) {
	if r.Method == http.MethodHead && r.Header[requestFollowsHeader] != nil {
		s.announced.Store(true)
	}
}

// awaitAnnounced waits for the requests that a balancer may have announced.
func (s *Server) awaitAnnounced(ctx context.Context) {
	if s.announced.Load() {
		syncs.Sleep(ctx, min(announcedWait, s.grace/2))
	}
}
