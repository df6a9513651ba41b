package forwarded

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Headers that a proxy may be trusted with.
const (
	For      = "X-Forwarded-For"
	Host     = "X-Forwarded-Host"
	Proto    = "X-Forwarded-Proto"
	Standard = "Forwarded" // RFC 7239: all of the above in one
)

// Options define the trusted proxies.
type Options struct {
	Proxies []netip.Prefix // addresses of the proxies
	Headers []string       // of the constants above, those that the proxies set themselves
}

// Client is the sender of a request.
type Client struct {
	// Addr is the client's address, from the connection or from trusted proxies. It is invalid for a
	// connection without an address, such as a Unix socket.
	Addr netip.Addr
	// Proxy reports that the client is itself a trusted proxy, for example with a health check.
	Proxy bool
}

// Key returns the address by which the client is counted. For IPv6 it is the /64 network, because
// one client usually has all its addresses.
func (c Client) Key() netip.Addr {
	if !c.Addr.Is6() {
		return c.Addr
	}
	prefix, err := c.Addr.WithZone("").Prefix(64)
	if err != nil {
		return c.Addr
	}
	return prefix.Addr()
}

type clientKey struct{}

// From returns the client of this context's request, or the zero Client if the request did not pass
// the handler of New.
func From(ctx context.Context) Client {
	c, _ := ctx.Value(clientKey{}).(Client)
	return c
}

// New adds the client of each request to its context, for From, and sets RemoteAddr for log lines.
// next sees only trustworthy forwarding headers, with one value each.
func New(o Options, next http.Handler) http.Handler {
	l := layer{proxies: o.Proxies, trusts: make(map[string]bool), next: next}
	for _, name := range o.Headers {
		l.trusts[http.CanonicalHeaderKey(name)] = true
	}
	return l
}

type layer struct {
	proxies []netip.Prefix
	trusts  map[string]bool // by name of the header
	next    http.Handler
}

// ServeHTTP implements http.Handler.
func (l layer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero address is in no prefix
	client := Client{Addr: peer.Addr().Unmap()}
	taken := take(r.Header)
	if r.TLS != nil { // later steps know the scheme only by this header
		r.Header.Set(Proto, "https")
	}
	if l.isProxy(client.Addr) {
		claim := l.read(taken)
		client = l.origin(client.Addr, claim.hops)
		if claim.host != "" {
			r.Header.Set(Host, claim.host)
		}
		if claim.proto != "" {
			r.Header.Set(Proto, claim.proto)
		}
		r.RemoteAddr = netip.AddrPortFrom(client.Addr, 0).String()
	}
	l.next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), clientKey{}, client)))
}

// take removes and returns the forwarding headers, including those that other proxies use instead.
// Most requests have none.
func take(h http.Header) http.Header {
	var taken http.Header
	for name, values := range h {
		if name != Standard && name != "X-Real-Ip" && !strings.HasPrefix(name, "X-Forwarded-") {
			continue
		}
		if taken == nil {
			taken = make(http.Header)
		}
		taken[name] = values
		delete(h, name)
	}
	return taken
}

func (l layer) isProxy(a netip.Addr) bool {
	return slices.ContainsFunc(l.proxies, func(p netip.Prefix) bool { return p.Contains(a) })
}

// origin returns the first hop from the end that is no proxy. The proxy at addr has added the last
// hop itself; hops before the first foreign one cannot be trusted. At an invalid hop it returns the
// proxy that added that hop.
func (l layer) origin(addr netip.Addr, hops []string) Client {
	for _, hop := range slices.Backward(hops) {
		next, ok := parseHop(hop)
		if !ok {
			break
		}
		addr = next
		if !l.isProxy(addr) {
			return Client{Addr: addr}
		}
	}
	return Client{Addr: addr, Proxy: true}
}
