package content

import (
	"context"
	"net/http"
	"strings"
)

// prefetch repeats a request in the background, after its content has not arrived in time.
// Otherwise each retry would start anew, and a slow provider could never deliver.
func (cr *contentRequest) prefetch(contentPath string) {
	r := cr.r.Clone(context.Background()) // the values of its context lead to the connection
	r.URL.Path = contentPath
	r.Body = http.NoBody
	r.Header.Del("Accept-Encoding")
	r.Header.Del("Cache-Control")
	key := strings.Join([]string{r.Method, contentPath, cr.format, r.Header.Get("Range"),
		cr.query.Get("dag-scope"), cr.query.Get("entity-bytes")}, "\x00")
	h, origin, isBlock := cr.unmetered, cr.origin, cr.wantsBlock()
	cr.o.Prefetch(cr.r, key, func(ctx context.Context, w http.ResponseWriter) {
		// The request may be a peer's whose header a proxy has removed. Asking the gateways again
		// would keep a loop alive.
		if isBlock {
			ctx = h.o.WithoutGateways(ctx)
		}
		h.respond(ctx, w, r, origin)
	})
}
