package rpc

import (
	"context"
	"net/http"
)

// Prefetcher lets other peers fetch the blocks of an upload while it runs. It serves their requests
// under prefetchPath.
type Prefetcher interface {
	http.Handler
	// Begin announces the blocks that are stored with the returned context, until end is called.
	Begin(ctx context.Context) (_ context.Context, end func())
}

const prefetchPath = "/ahead"

// announceUploads announces the blocks of uploads that pin everything they store.
func announceUploads(prefetcher Prefetcher, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if pinsUpload(r) {
			ctx, end := prefetcher.Begin(r.Context())
			defer end()
			r = r.WithContext(ctx)
		}
		next.ServeHTTP(w, r)
	})
}
