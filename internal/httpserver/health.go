package httpserver

import (
	"io"
	"net/http"
)

// This file serves the health checks of load balancers and supervisors. GET /healthz reports
// whether the process is alive, GET /readyz whether it accepts requests.
//
// The response is 200 with "ok", or 503 with the reason. It must not be cached.

// Health serves /healthz and /readyz, and passes other requests to next. ready returns why
// requests are not accepted, or nil. It is called often and concurrently, so it should not block.
func Health(ready func() error, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/healthz":
			writeHealth(w, r, nil)
		case "/readyz":
			writeHealth(w, r, ready())
		default:
			next.ServeHTTP(w, r)
		}
	})
}

func writeHealth(w http.ResponseWriter, r *http.Request, problem error) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		w.Header().Set("Cache-Control", "no-store")
		http.Error(w, "only GET and HEAD are allowed here", http.StatusMethodNotAllowed)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	if problem != nil {
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, problem.Error()+"\n") // an error means that the client has gone
		return
	}
	io.WriteString(w, "ok\n") // likewise
}
