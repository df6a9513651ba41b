package access

import (
	"net/http"
	"strings"

	"github.com/rs/cors"
)

// WithCORS lets pages of other websites read the responses of next. headers are kubo's
// API.HTTPHeaders; they name the allowed websites, and without any nothing is allowed. Only GET is
// allowed, so pages never change anything. o has the other options.
func WithCORS(headers map[string][]string, o cors.Options, next http.Handler) http.Handler {
	o.AllowedOrigins = headers["Access-Control-Allow-Origin"]
	if len(o.AllowedOrigins) == 0 {
		return next
	}
	o.AllowedMethods = []string{http.MethodGet}
	for _, allow := range headers["Access-Control-Allow-Credentials"] {
		o.AllowCredentials = strings.EqualFold(allow, "true")
	}
	return cors.New(o).Handler(next)
}
