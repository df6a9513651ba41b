package gateway

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"time"

	kubo "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/httpserver"
)

// Trust defines the proxies whose headers name the client.
type Trust = forwarded.Options

// Limits bound the load on the gateway.
type Limits = gatewayconf.Limits

// withNodeSettings fills unset limits from the node's settings, where it has an equivalent.
func withNodeSettings(l Limits, gw kubo.Gateway) Limits {
	if l.RetrievalTimeout <= 0 {
		l.RetrievalTimeout = gw.RetrievalTimeout.WithDefault(kubo.DefaultRetrievalTimeout)
	}
	if l.MaxRequestDuration <= 0 {
		l.MaxRequestDuration = gw.MaxRequestDuration.WithDefault(kubo.DefaultMaxRequestDuration)
	}
	if l.MaxConcurrentRequests <= 0 {
		l.MaxConcurrentRequests = int(gw.MaxConcurrentRequests.WithDefault(
			int64(kubo.DefaultMaxConcurrentRequests)))
	}
	if l.MaxRangeFileSize <= 0 {
		l.MaxRangeFileSize = int(gw.MaxRangeRequestFileSize.WithDefault(
			uint64(kubo.DefaultMaxRangeRequestFileSize)))
	}
	return l
}

// isUnlimited reports whether an address is exempt from per-client limits. A connection without an
// address did not come over a network.
func (o *Options) isUnlimited(a netip.Addr) bool {
	return !a.IsValid() || slices.ContainsFunc(o.Unlimited,
		func(p netip.Prefix) bool { return p.Contains(a) })
}

// connections returns the limits on connections for the server. Balancers have none.
func (g *Gateway) connections(l Limits) httpserver.ConnLimits {
	return httpserver.ConnLimits{
		Total:      l.MaxConnections,
		PerAddress: l.ClientConnections,
		Key: func(a netip.Addr) (key netip.Addr, each, total bool) {
			o := g.active.Load()
			return forwarded.Client{Addr: a}.Key(), !o.isUnlimited(a), !o.Trust.IsProxy(a)
		},
	}
}

// hostLookupTime is how long a request may take before the search for content begins. This covers
// the DNS lookup of its host name.
const hostLookupTime = 20 * time.Second

// writeTimeout returns the timeout for unpaced responses: the wait for content plus a reader's
// pause.
func writeTimeout(l Limits) time.Duration {
	if l.MinSendRate <= 0 {
		return 0
	}
	return hostLookupTime + cmp.Or(l.RetrievalTimeout, kubo.DefaultRetrievalTimeout) + l.MaxReadPause
}

// limits returns the limits on requests.
func (g *Gateway) limits(o Options) *limits.Options {
	return &limits.Options{Limits: o.Limits, SendTimeout: writeTimeout(o.Limits), Stop: g.stopping,
		Client: func(r *http.Request) (netip.Addr, bool) {
			c := o.Trust.Client(r)
			return c.Key(), !c.Proxy && !o.isUnlimited(c.Addr)
		},
		Prefetcher: g.prefetcher,
		OnRefusal:  func(kind limits.Kind) { g.refusals.WithLabelValues(string(kind)).Inc() },
	}
}
