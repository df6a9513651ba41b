package gateway

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/underlay/underlay/gateway/headerhook"
	"github.com/underlay/underlay/internal/cachetag"
)

// checkNonce matches the values of cachetag.CheckHeader. A CDN may show them to other visitors.
var checkNonce = regexp.MustCompile(`^[0-9A-Za-z]{1,32}$`)

// echoCDNCheck returns the nonce of "underlay cdn check", which shows that a response is fresh.
func echoCDNCheck(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		nonce := r.Header[cachetag.CheckHeader]
		if len(nonce) != 1 || !checkNonce.MatchString(nonce[0]) {
			next.ServeHTTP(w, r)
			return
		}
		// After a 304, a cache may serve its old copy with the old nonce.
		r.Header.Del("If-None-Match")
		r.Header.Del("If-Modified-Since")
		headerhook.Serve(next, w, r, func(h http.Header) {
			h.Set(cachetag.CheckHeader, nonce[0]+" "+strings.Join(h["Cache-Control"], ", "))
		})
	})
}
