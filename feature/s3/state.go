package s3

import (
	"net/http"

	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
)

// Unavailable sends the refusal of a peer whose state does not allow a request.
func Unavailable(w http.ResponseWriter, r *http.Request, s *peerstate.State) {
	err := fault.With(http.StatusServiceUnavailable, s.PublicError())
	fault.Report(r.Context(), err)
	w.Header().Set("Retry-After", fault.RetryAfter)
	Refuse(w, r, http.StatusServiceUnavailable, err)
}

// Refuse sends an error in the form of S3, for a request that does not reach the handler.
func Refuse(w http.ResponseWriter, _ *http.Request, status int, err error) {
	failure := byStatus(fault.With(status, err))
	w.Header().Set("Content-Type", "application/xml")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(failure.StatusCode())
	_, _ = w.Write(failure.XMLBody(w.Header().Get(request.Header), "")) // the client may be gone
}

// HealthCheck returns "/healthz" or "/readyz" for a request to that path of the listener, or to its
// counterpart in MinIO; otherwise "". domain is Options.Domain. On a bucket's host name these paths
// are keys, a PUT creates a bucket, and a signed request is for the bucket "minio".
func HealthCheck(r *http.Request, domain string) string {
	h := Handler{o: HandlerOptions{Domain: domain}}
	if r.URL.Path == "/healthz" || r.URL.Path == "/readyz" {
		if r.Method == http.MethodPut || h.Target(r) == "object" {
			return ""
		}
		return r.URL.Path
	}
	switch probe := h.probeOfMinIO(r); {
	case probe == "" || r.URL.Query().Get("maintenance") == "true":
		return ""
	case probe == "live":
		return "/healthz"
	}
	return "/readyz"
}
