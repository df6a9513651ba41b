package access

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/rs/cors"

	"github.com/underlay/underlay/internal/callopts"
)

// This file keeps other websites from using a private API through a user's browser. A browser sends
// basic auth with the requests of any page, and on loopback no credential is needed.

// CheckOrigin refuses two kinds of browser requests: changes by a page of another website, and any
// request on loopback under a foreign name. The second kind comes from DNS rebinding.
func CheckOrigin(r *http.Request) error {
	if err := http.NewCrossOriginProtection().Check(r); err != nil {
		if r.Header.Get("Sec-Fetch-Site") == "" { // browsers send it only with TLS or on loopback
			return fmt.Errorf("cross-origin request from a page of %q to the host %q; a proxy in "+
				"between must pass on the Host header (nginx: proxy_set_header Host $http_host)",
				r.Header.Get("Origin"), r.Host)
		}
		return err
	}
	if fromBrowser(r) {
		return CheckHost(r)
	}
	return nil
}

// ForbidEmbedding keeps pages of other origins from loading a response as a picture, script or
// frame, which would tell them whether it exists. It refuses the requests that browsers mark as
// such. Without TLS they mark none, so it also sets the headers that make them drop the response.
// Links and CORS requests pass.
func ForbidEmbedding(w http.ResponseWriter, r *http.Request) error {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	if !reads || !fromBrowser(r) || r.Header.Get("Origin") != "" {
		return nil
	}
	w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
	w.Header().Set("X-Frame-Options", "DENY")
	site := r.Header.Get("Sec-Fetch-Site")
	mode := r.Header.Get("Sec-Fetch-Mode")
	embeds := mode == "no-cors" || mode == "navigate" && r.Header.Get("Sec-Fetch-Dest") != "document"
	if embeds && (site == "cross-site" || site == "same-site") {
		return errors.New("pages of other sites may not embed this API; open the address directly")
	}
	return nil
}

// CheckHost refuses a request over loopback whose host is not a name of this machine, unless
// [AllowHost] marked it. It reads no other header, because pages can set headers.
func CheckHost(r *http.Request) error {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok || !local.IP.IsLoopback() || callopts.Of[admission](r.Context()).hostAllowed {
		return nil
	}
	host := hostOf(r)
	if _, err := netip.ParseAddr(host); err == nil { // DNS rebinding needs a name
		return nil
	}
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return nil
	}
	return fmt.Errorf("pages of %q may not use this API, which listens on loopback; if the name is "+
		"yours, add it to api.hosts", host)
}

// AllowHost marks a request for [CheckHost] as allowed if its host is in hosts, which are lower
// case.
func AllowHost(r *http.Request, hosts []string) *http.Request {
	if !slices.Contains(hosts, hostOf(r)) {
		return r
	}
	return AllowAnyHost(r)
}

// AllowAnyHost marks a request for [CheckHost] as allowed. Use it for requests that need a
// credential, because a browser has none for a rebound name.
func AllowAnyHost(r *http.Request) *http.Request {
	return r.WithContext(callopts.With(r.Context(), func(a *admission) { a.hostAllowed = true }))
}

// hostOf returns the host of a request in lower case, without port and trailing dot.
func hostOf(r *http.Request) string {
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// Scheme returns the scheme by which a browser has reached this peer or the proxy in front of it.
func Scheme(r *http.Request) string {
	if r.TLS != nil || strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https") {
		return "https"
	}
	return "http"
}

// ThroughProxy reports whether a proxy has added one of its headers to the request.
func ThroughProxy(r *http.Request) bool {
	for _, added := range []string{"Forwarded", "Via", "X-Forwarded-For", "X-Real-Ip"} {
		if r.Header.Get(added) != "" {
			return true
		}
	}
	return false
}

// fromBrowser reports whether a browser may have sent the request. Without TLS a browser sends
// neither Origin nor Sec-Fetch-Site with a page's reads of its own host, and the page may suppress
// Referer and replace User-Agent. It cannot suppress Accept-Language. Node.js sends that header
// too, but Sec-Fetch-Mode without Sec-Fetch-Site, which no page can do.
func fromBrowser(r *http.Request) bool {
	for _, name := range []string{"Origin", "Sec-Fetch-Site", "Referer"} {
		if r.Header.Get(name) != "" {
			return true
		}
	}
	if strings.HasPrefix(r.UserAgent(), "Mozilla/") {
		return true
	}
	return r.Header["Accept-Language"] != nil && r.Header.Get("Sec-Fetch-Mode") == ""
}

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
