package gateway

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/gatewayconf"
)

// Headers that cross-origin pages may send and read, besides those that browsers always allow.
const (
	allowedHeaders = "Content-Type, Range, User-Agent, X-Requested-With"
	exposedHeaders = "Accept-Ranges, Content-Disposition, Content-Encoding, Content-Length, " +
		"Content-Location, Content-Range, Etag, Ipfs-Uri, Retry-After, X-Chunked-Output, " +
		"X-Ipfs-Path, X-Ipfs-Roots, X-Request-Id, X-Stream-Output"
)

// canonicalHeaders returns a copy of configured headers, with canonical names.
func canonicalHeaders(configured map[string][]string) http.Header {
	all := make(http.Header)
	for name, values := range configured {
		all[http.CanonicalHeaderKey(name)] = slices.Clone(values)
	}
	return all
}

// headers adds headers to every response, including refusals and redirects: without CORS headers a
// web page cannot tell a 429 from a broken network. It therefore precedes every step that can
// respond. It handles preflight requests itself, because browsers do not follow their redirects.
func headers(configured map[string][]string) step {
	all := http.Header{"Access-Control-Allow-Origin": {"*"},
		"Access-Control-Allow-Methods": {"GET, HEAD, OPTIONS"}}
	maps.Copy(all, canonicalHeaders(configured))
	if all.Get("Access-Control-Allow-Origin") == "*" && all["Cross-Origin-Resource-Policy"] == nil {
		all.Set("Cross-Origin-Resource-Policy", "cross-origin")
	}
	all.Add("Access-Control-Allow-Headers", allowedHeaders)
	all.Add("Access-Control-Expose-Headers", exposedHeaders)
	all.Add("Vary", "Accept") // chooses the format
	for name, values := range all {
		if strings.HasPrefix(name, "Access-Control-") {
			values = []string{strings.Join(values, ", ")}
		}
		all[name] = slices.Clip(values) // an Add to a response copies them
	}
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			h := w.Header()
			if r.Method == http.MethodOptions {
				h.Set("Allow", "GET, HEAD, OPTIONS")
				h.Set("Access-Control-Max-Age", "86400")
			}
			maps.Copy(h, all)
			if r.Method != http.MethodOptions {
				next.ServeHTTP(w, r)
				return
			}
			if r.URL.Path == gatewayconf.UploadPath {
				h.Set("Allow", "POST, OPTIONS")
				h.Set("Access-Control-Allow-Methods", "POST, OPTIONS")
			}
			if asked := r.Header.Get("Access-Control-Request-Headers"); asked != "" {
				// Only a key grants a request extra privileges, and the page must know it.
				h.Set("Access-Control-Allow-Headers", h.Get("Access-Control-Allow-Headers")+", "+asked)
				h.Add("Vary", "Access-Control-Request-Headers")
			}
		})
	}
}
