package forwarded

import (
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
)

// Headers that a proxy may be trusted to set.
const (
	For      = "X-Forwarded-For"
	Host     = "X-Forwarded-Host"
	Proto    = "X-Forwarded-Proto"
	Standard = "Forwarded" // RFC 7239: all of the above in one
)

// Options define the trusted proxies.
type Options struct {
	Proxies []netip.Prefix // addresses of the proxies
	Headers []string       // which of the headers above the proxies set themselves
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
// one client usually owns the whole network.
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

// Client returns the client of a request that has passed the handler of New.
func (o Options) Client(r *http.Request) Client {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero address is in no prefix
	return Client{Addr: peer.Addr().Unmap(), Proxy: o.IsProxy(peer.Addr().Unmap())}
}

// Origin returns the client's address, and whether the client uses TLS, for a request that has not
// passed the handler of New. It does not change the request. It believes only the nearest proxy,
// because the clients of an internal balancer are in the proxies' networks too.
func (o Options) Origin(r *http.Request) (addr netip.Addr, secure bool) {
	sender := o.Client(r)
	if !sender.Proxy {
		return sender.Addr, r.TLS != nil
	}
	l := o.middleware()
	sent := l.read(r.Header)
	secure = sent.proto == "https" || sent.proto == "" && r.TLS != nil
	return l.origin(sender.Addr, sent.hops[max(0, len(sent.hops)-1):]), secure
}

// New sets the RemoteAddr of each request to its client. next sees only trustworthy forwarding
// headers, with one value each. The first request whose Proto or Host header is dropped is logged.
func New(o Options, log *slog.Logger, next http.Handler) http.Handler {
	l := o.middleware()
	l.log, l.warned, l.next = log, new([2]sync.Once), next
	return l
}

func (o Options) middleware() middleware {
	m := middleware{Options: o, trusts: make(map[string]bool)}
	for _, name := range o.Headers {
		m.trusts[http.CanonicalHeaderKey(name)] = true
	}
	return m
}

type middleware struct {
	Options
	trusts map[string]bool // by header name
	log    *slog.Logger
	warned *[2]sync.Once // one warning for each of the two settings
	next   http.Handler
}

// ServeHTTP implements http.Handler.
func (m middleware) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	taken := stripHeaders(r.Header)
	if r.TLS != nil { // later steps know the scheme only by this header
		r.Header.Set(Proto, "https")
	}
	if taken != nil {
		r = m.apply(r, taken)
	}
	m.next.ServeHTTP(w, r)
}

// apply applies the forwarding headers of a request as far as they are trusted. Only a POST gets a
// Claim, because reads are not audited and must not pay for it.
func (m middleware) apply(r *http.Request, taken http.Header) *http.Request {
	sender := m.Client(r)
	if !sender.Proxy {
		if taken[Proto] != nil || taken[Host] != nil || taken[Standard] != nil {
			m.warned[0].Do(func() {
				m.log.Warn("ignoring X-Forwarded headers; if the sender is your balancer, add it to "+
					"gateway.trusted_proxies", "sender", sender.Addr)
			})
		}
		return r
	}
	sent := m.read(taken)
	for _, h := range [][2]string{{Host, sent.host}, {Proto, sent.proto}} {
		if h[1] != "" {
			r.Header.Set(h[0], h[1])
		} else if taken[h[0]] != nil && !m.trusts[h[0]] && taken.Get(h[0]) != r.Host {
			m.warned[1].Do(func() {
				m.log.Warn("ignoring a header of a trusted proxy; if the proxy sets it itself, add it to "+
					"gateway.trusted_headers", "header", h[0], "sender", sender.Addr)
			})
		}
	}
	claim := Claim{Proxy: sender.Addr, Client: m.origin(sender.Addr, sent.hops)}
	r.RemoteAddr = netip.AddrPortFrom(claim.Client, 0).String()
	if r.Method != http.MethodPost {
		return r
	}
	return claim.attach(r)
}

// stripHeaders removes and returns the forwarding headers, including those that other proxies use
// instead. Most requests have none.
func stripHeaders(h http.Header) http.Header {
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

// IsProxy reports whether an address belongs to a trusted proxy.
func (o Options) IsProxy(a netip.Addr) bool {
	return slices.ContainsFunc(o.Proxies, func(p netip.Prefix) bool { return p.Contains(a) })
}

// origin returns the first hop from the end that is not a proxy. The proxy at addr has added the
// last hop itself; hops before the first non-proxy hop cannot be trusted. At an invalid hop it
// returns the proxy that added that hop.
func (m middleware) origin(addr netip.Addr, hops []string) netip.Addr {
	for _, hop := range slices.Backward(hops) {
		next, ok := parseHop(hop)
		if !ok {
			break
		}
		addr = next
		if !m.IsProxy(addr) {
			break
		}
	}
	return addr
}
