package main

import (
	"net/http"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/internal/memory"
	"github.com/underlay/underlay/proxy/access"
)

// stallTimeout returns how long any client may pause, even without a credential. The default of the
// setting is only for authorized uploads and listings.
func stallTimeout(conf config.API) time.Duration {
	if conf.StallTimeout == config.DefaultStallTimeout {
		return time.Minute
	}
	return conf.StallTimeout
}

// allowPausedListings lets the reader of an authorized listing pause, unless memory is short.
func (d *daemon) allowPausedListings(next http.Handler) http.Handler {
	pauses := httpserver.Pauses{Reading: config.DefaultStallTimeout, Needed: memory.IsShort}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if row, _ := d.guard.Row(r); access.IsListing(r, row) {
			httpserver.AllowPauses(r.Context(), pauses)
		}
		next.ServeHTTP(w, r)
	})
}
