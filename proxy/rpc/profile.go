package rpc

import (
	"errors"
	"net/http"
	"net/http/pprof"

	"github.com/underlay/underlay/proxy/access"
)

// This file serves the profiles of Go's runtime under /debug/pprof/, for administrators. It hides
// the command line of the process, which may contain secrets.

var errOtherSite = errors.New("pages of other websites may not use this")

// ProfilePath is the path of the profiles.
const ProfilePath = "/debug/pprof/"

// Profiles serves the profiles, except to pages of other websites.
func Profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+ProfilePath, pprof.Index) // and named profiles, such as heap
	mux.HandleFunc("GET "+ProfilePath+"profile", pprof.Profile)
	mux.HandleFunc("GET "+ProfilePath+"trace", pprof.Trace)
	mux.HandleFunc("GET "+ProfilePath+"symbol", pprof.Symbol)
	mux.HandleFunc("GET "+ProfilePath+"cmdline", http.NotFound)
	return OwnSite(mux)
}

// OwnSite refuses requests that a browser makes for a page of another website.
func OwnSite(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := access.CheckOrigin(r)
		switch r.Header.Get("Sec-Fetch-Site") {
		case "", "none", "same-origin":
		default:
			err = errOtherSite
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
