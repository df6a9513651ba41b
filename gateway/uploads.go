package gateway

import (
	"net/http"

	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/internal/gatewayconf"
)

// uploadLinks passes uploads to the handler of gatewayconf.UploadPath, if there is one. Unlike
// other private links they work on every host, because their responses have no content.
func uploadLinks(handlers map[string]http.Handler) step {
	handler := handlers[gatewayconf.UploadPath]
	if handler == nil {
		return func(next http.Handler) http.Handler { return next }
	}
	handler = limits.Uploads(handler)
	return shortCircuit(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost || r.URL.Path != gatewayconf.UploadPath {
			return false
		}
		w.Header().Set("X-Content-Type-Options", "nosniff") // the response repeats the file's name
		handler.ServeHTTP(w, r)
		return true
	})
}
