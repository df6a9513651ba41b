package gateway

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Access defines which requests get which content. The zero value gives everything to everybody.
type Access struct {
	// WithoutKey is gatewayconf.Everything, Pins or Nothing; empty: Everything.
	WithoutKey string
	// Origins are the websites whose pages need no key. Each may have one *, for any text.
	Origins []string
	// Addresses are the clients that need no key.
	Addresses []netip.Prefix
}

// visitor is the sender of a request, as far as access and traffic depend on it.
type visitor struct {
	key    string // the name of the request's valid key, or ""
	listed bool   // the address is in Access.Addresses
	origin bool   // the request claims to come from a page of Access.Origins
}

// isStranger reports whether Access.WithoutKey applies to a visitor.
func (v visitor) isStranger() bool { return v == visitor{} }

// countsAsKey reports whether the limits on the cost of anonymous visitors spare a visitor.
func (v visitor) countsAsKey() bool { return v.key != "" || v.listed }

// visitors identifies the senders of requests.
type visitors struct {
	Access
	trust Trust
	key   func(keyHash) (name string, ok bool)
}

func newVisitors(o Options) *visitors { return &visitors{o.Access, o.Trust, o.Key} }

// identify returns the visitor of a request that has passed takeKey, identifyClient and catchUp.
func (vs *visitors) identify(r *http.Request) visitor {
	v := visitor{key: vs.keyOf(r)}
	if len(vs.Addresses) > 0 {
		addr := vs.trust.Client(r).Addr.WithZone("")
		v.listed = slices.ContainsFunc(vs.Addresses,
			func(p netip.Prefix) bool { return p.Contains(addr) })
	}
	if len(vs.Origins) > 0 { // a picture's request has no Origin, and a redirected one has "null"
		v.origin = vs.allowsOrigin(r.Header.Get("Origin")) || vs.allowsOrigin(r.Referer())
	}
	return v
}

// keyOf returns the name of the first valid key of a request, or "". An application may send the
// key of its former gateway too, and Authorization may have the login for a proxy.
func (vs *visitors) keyOf(r *http.Request) string {
	for _, names := range &keyNames {
		secrets := r.Header[names.header]
		for _, secret := range secrets[:min(len(secrets), maxKeysPerName)] {
			if name, ok := vs.key(hashKey(secret)); ok {
				return name
			}
		}
	}
	if hash, sent := hashAuthorization(r.Header.Get("Authorization")); sent {
		if name, ok := vs.key(hash); ok {
			return name
		}
	}
	return ""
}

// allowsOrigin reports whether the origin of a URL is listed.
func (vs *visitors) allowsOrigin(url string) bool {
	scheme, rest, ok := strings.Cut(url, "://")
	if !ok {
		return false
	}
	if end := strings.IndexAny(rest, "/?#"); end >= 0 {
		rest = rest[:end]
	}
	origin := url[:len(scheme)+len("://")+len(rest)]
	return slices.ContainsFunc(vs.Origins, func(pattern string) bool {
		before, after, wild := strings.Cut(pattern, "*")
		if !wild {
			return origin == pattern
		}
		remaining, begins := strings.CutPrefix(origin, before)
		return begins && strings.HasSuffix(remaining, after)
	})
}
