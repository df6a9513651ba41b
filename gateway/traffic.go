package gateway

import (
	"net/http"
	"strings"

	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/traffic"
)

// errorPages explains errors. With a limit on traffic it gets only the errors that meterTraffic has
// not counted. Nothing bounds their number, so it keeps them short.
func errorPages(o Options, own *pages.Pages) step {
	return func(next http.Handler) http.Handler { return own.ShortErrors(o.Traffic.Active, next) }
}

// meterTraffic paces and counts responses, and refuses requests when the allowance is spent.
func meterTraffic(o Options, own *pages.Pages, hosts hostRules, limit *limits.Options) step {
	meter, senders := o.Traffic, newVisitors(o)
	return func(next http.Handler) http.Handler {
		withErrorPages := own.Errors(next) // they count too
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !meter.Active() || isInlineProbe(r) && hosts.servesFiles(r) {
				next.ServeHTTP(w, r)
				return
			}
			v := senders.identify(r)
			to := traffic.Recipient{Key: v.key, Root: rootName(r),
				Client: traffic.Client{Addr: o.Trust.Client(r).Key()}}
			if v.countsAsKey() {
				to.Class = traffic.WithKey
			}
			if meter.Admits(to.Class) {
				limit.ServeMetered(withErrorPages, w, r, meter.Begin(to))
				return
			}
			limit.OnRefusal(limits.KindTraffic)
			meter.SetRetryHeader(w.Header(), to.Class)
			pages.Verbatim(w) // nothing bounds the number of refusals, so each is small
			http.Error(w, "This gateway has spent its allowance of traffic. Please try again later.",
				http.StatusTooManyRequests)
		})
	}
}

// isInlineProbe reports whether a request is for a few raw bytes that its CID contains. Load
// balancers check gateways that way, and the response is about as small as a refusal.
func isInlineProbe(r *http.Request) bool {
	const rawIdentity, longest = "/ipfs/bafkqa", 80
	rest, ok := strings.CutPrefix(r.URL.Path, rawIdentity)
	return ok && len(r.RequestURI) <= longest && r.URL.RawQuery == "" &&
		!strings.Contains(rest, "/") && r.Header["Range"] == nil
}

// rootName returns the requested CID, name or host for the table of the largest roots.
func rootName(r *http.Request) string {
	switch path := r.URL.Path; {
	case isPrivate(r):
		return "share links"
	case isContentHost(r.Host):
		label, _, _ := strings.Cut(r.Host, ".")
		return label
	case isContentPath(path):
		root, _, _ := strings.Cut(path[len("/ipfs/"):], "/")
		return root
	case strings.HasPrefix(path, routingPath):
		return routingPath
	}
	return r.Host
}
