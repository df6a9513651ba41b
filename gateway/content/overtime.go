package content

import (
	"context"
	"net/http"
	"strings"
)

// goOn repeats a request in the background, after its content has not arrived in time. Otherwise
// each retry would start anew, and a slow provider could never deliver.
func (v *visit) goOn(contentPath string) {
	r := v.r.Clone(context.Background()) // the values of its context lead to the connection
	r.URL.Path = contentPath
	r.Body = http.NoBody
	r.Header.Del("Accept-Encoding")
	r.Header.Del("Cache-Control")
	key := strings.Join([]string{r.Method, contentPath, v.format, r.Header.Get("Range"),
		v.query.Get("dag-scope"), v.query.Get("entity-bytes")}, "\x00")
	h, origin, isBlock := v.unmetered, v.origin, v.wantsBlock()
	v.o.GoOn(v.r, key, func(ctx context.Context, w http.ResponseWriter) {
		// The request may be a peer's whose header a proxy has removed. Asking the gateways again
		// would keep a loop alive.
		if isBlock {
			ctx = h.o.WithoutGateways(ctx)
		}
		h.respond(ctx, w, r, origin)
	})
}
