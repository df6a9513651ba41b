package main

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// This file applies the trusted proxies and api.public_http to the private listeners and the S3
// listener.

// admitClient refuses the requests that api.public_http forbids, before any credential is checked.
// For the audit log, it records the client that a proxy claims. proxies returns the proxies that
// the listener trusts.
func (d *daemon) admitClient(proxies func(config.Config) []netip.Prefix,
	refuse accounts.Dialect, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := d.settings.current.Load()
		if c.API.PublicHTTP && !access.ThroughProxy(r) {
			next.ServeHTTP(w, r)
			return
		}
		trust := gateway.Trust{Proxies: proxies(*c), Headers: c.Gateway.TrustedHeaders}
		if !c.API.PublicHTTP {
			if err := checkPlainHTTP(r, trust); err != nil {
				fault.Report(r.Context(), err)
				refuse(w, r, http.StatusForbidden, err)
				return
			}
		}
		next.ServeHTTP(w, trust.WithClaim(r))
	})
}

// guardPlainHTTP is admitClient for a private listener. Health checks pass, because they need no
// credential.
func (d *daemon) guardPlainHTTP(refuse accounts.Dialect, next http.Handler) http.Handler {
	proxies := func(c config.Config) []netip.Prefix { return c.Gateway.Proxies() }
	guarded := d.admitClient(proxies, refuse, next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/health", "/healthz", "/readyz":
			next.ServeHTTP(w, r)
		default:
			guarded.ServeHTTP(w, r)
		}
	})
}

// checkPlainHTTP returns an error if a request has left a public address without TLS, either for
// this peer or for a trusted proxy.
func checkPlainHTTP(r *http.Request, trust gateway.Trust) error {
	from, remedy := trust.Client(r).Addr, "use a private network, or turn TLS on (\"underlay init "+
		"--domain NAME\")"
	if r.TLS != nil || isPrivateAddr(from) || isOwnAddr(r, from) {
		client, secure := trust.Origin(r)
		if secure || client == from || isPrivateAddr(client) {
			return nil
		}
		from, remedy = client, "use HTTPS, and let the proxy report that in X-Forwarded-Proto"
	}
	return fault.With(http.StatusForbidden, fmt.Errorf("plain HTTP from the public address %s is "+
		"refused, because others can read its credentials; %s. The setting api.public_http allows it",
		from, remedy))
}

// isPrivateAddr reports whether an address belongs to a private network. Carriers and VPNs use
// 100.64.0.0/10 for theirs.
func isPrivateAddr(addr netip.Addr) bool {
	addr = addr.Unmap()
	return addr.IsLoopback() || addr.IsPrivate() || addr.IsLinkLocalUnicast() ||
		netip.PrefixFrom(netip.AddrFrom4([4]byte{100, 64}), 10).Contains(addr)
}

// isOwnAddr reports whether a request has arrived at addr. One from there has not left the machine.
func isOwnAddr(r *http.Request, addr netip.Addr) bool {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && local.AddrPort().Addr().Unmap() == addr
}
