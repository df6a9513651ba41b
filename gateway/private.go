package gateway

import (
	"errors"
	"net/http"
	"strings"

	"github.com/underlay/underlay/gateway/headerhook"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/cachetag"
	"github.com/underlay/underlay/internal/gatewayconf"
)

func isPrivate(r *http.Request) bool {
	return strings.HasPrefix(r.URL.Path, gatewayconf.PrivatePath)
}

// keepPrivate keeps the responses below gatewayconf.PrivatePath out of caches and search engines,
// whichever step sends them.
func keepPrivate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isPrivate(r) {
			next.ServeHTTP(w, r)
			return
		}
		headerhook.Serve(next, w, r, markPrivate)
	})
}

// markUnshared keeps a response out of shared caches, whichever headers it has got from the
// settings or from a website.
func markUnshared(h http.Header, cacheControl string) {
	h.Set("Cache-Control", cacheControl)
	// A CDN or nginx prefers these to Cache-Control.
	h.Set("Cdn-Cache-Control", "no-store")
	h.Set("Cloudflare-Cdn-Cache-Control", "no-store")
	h.Set("Surrogate-Control", "no-store")
	h.Del("X-Accel-Expires")
	h.Del("Expires")
}

func markPrivate(h http.Header) {
	markUnshared(h, "private, no-store")
	h.Set("Vary", "*") // Cloudflare never caches such a response
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Robots-Tag", "noindex, nofollow")
	// If a cache keeps the response anyway, a purge of everything must reach it.
	h.Set(cachetag.Header, cachetag.All)
	h.Set(cachetag.SurrogateHeader, cachetag.All)
}

// privateLinks serves the paths of Options.Private, through the step that bounds the work. The host
// of a website keeps all its paths, so that nobody can show their own object under its name.
func (l locator) privateLinks(handlers map[string]http.Handler, work step) step {
	mux := http.NewServeMux()
	for path, handler := range handlers {
		mux.Handle(path, handler)
	}
	bounded := work(mux)
	return shortCircuit(func(w http.ResponseWriter, r *http.Request) bool {
		if !isPrivate(r) || !l.isGatewayHost(r) {
			return false
		}
		pages.Explain(w, pages.InvalidLink(errors.New("the link is not valid")))
		bounded.ServeHTTP(w, r)
		return true
	})
}

// isGatewayHost reports whether a request's host serves the files of all accounts, and no website.
// Links lead to the public host, so its DNSLink does not count.
func (l locator) isGatewayHost(r *http.Request) bool {
	if rule, named := l.hosts.ruleFor(r.Host); named {
		return rule.DeserializedResponses && l.isOwnHost(r)
	}
	host := hostOnly(r.Host)
	if !l.hosts.servesOthers || !l.hosts.deserialise || isContentHost(r.Host) || l.isSite(host) {
		return false
	}
	if isAddress(host) {
		return true
	}
	if address, moved, err := l.name(r); address != "" || moved != "" || err != nil {
		return false
	}
	if l.hosts.noDNSLink || !strings.Contains(host, ".") || l.public.isAt(host) {
		return true
	}
	_, err := l.GetDNSLinkRecord(r.Context(), host)
	return err != nil
}
