package s3

import (
	"net/http"

	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
)

// Unavailable sends the refusal of a peer whose state does not allow a request.
func Unavailable(w http.ResponseWriter, _ *http.Request, s *peerstate.State) {
	failure := byStatus(fault.With(http.StatusServiceUnavailable, s.Public()))
	w.Header().Set("Content-Type", "application/xml")
	w.Header().Set("Retry-After", fault.RetryAfter)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(failure.StatusCode())
	_, _ = w.Write(failure.XMLBody(w.Header().Get(request.Header), "")) // the client may be gone
}

// IsHealthCheck reports whether a request is for /healthz or /readyz of the listener. domain is
// Options.Domain. On a bucket's host name these paths are keys, and a PUT creates a bucket.
func IsHealthCheck(r *http.Request, domain string) bool {
	h := Handler{o: HandlerOptions{Domain: domain}}
	return (r.URL.Path == "/healthz" || r.URL.Path == "/readyz") && r.Method != http.MethodPut &&
		h.Target(r) != "object"
}
