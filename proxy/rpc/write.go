package rpc

import (
	"context"
	"net/http"

	"github.com/underlay/underlay/peer/pins"
)

// Writes begins the writes of commands; see pins.Pinset.BeginWrite.
type Writes interface {
	BeginWrite(context.Context, pins.WriteOptions) (context.Context, pins.Write)
}

// withWrite runs each command that stores or fetches content within a pins.Write. The command may
// spill to another member, unless it uses the files, which are on every peer. An upload
// is announced to its future holders if it pins all its blocks. Kubo's pin lock protects them.
func withWrite(writes Writes, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t := traitsOf(commandOf(r))
		o := pins.WriteOptions{
			Merge:    t.upload != "" || t.creates,
			Spill:    t.stores && usesFiles(r) == filesUnused,
			Announce: pinsUpload(r),
		}
		if pinsOneRoot(r) { // no holder fetches ahead, but each is offered a small root
			o.Announce, o.Placed = true, true
		}
		if writes != nil && (o.Merge || o.Spill || o.Announce) {
			ctx, write := writes.BeginWrite(r.Context(), o)
			defer write.End()
			r = r.WithContext(ctx)
		}
		next.ServeHTTP(w, r)
	})
}

// pinsOneRoot reports whether a request stores only the root of each DAG that it pins.
func pinsOneRoot(r *http.Request) bool {
	command := commandOf(r)
	return command == "pin/add" || traitsOf(command).creates && option(r, "pin")
}
