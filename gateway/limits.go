package gateway

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"slices"
	"time"

	kubo "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/internal/httpserver"
)

// Trust defines the proxies whose headers name the client.
type Trust = forwarded.Options

// Limits bound the load on the gateway. 0 means no limit unless noted.
type Limits struct {
	// Unlimited clients have no limits per client.
	Unlimited         []netip.Prefix
	ClientRate        int // requests a second, on average
	ClientBurst       int // requests at once
	ClientRequests    int // running requests
	ClientConnections int
	MaxConnections    int // connections of all clients

	// Retrieval bounds the wait for the first byte and for more content to send, Duration a whole
	// answer, and Concurrent the requests that wait for content or send it. 0 selects the node's
	// Gateway settings.
	Retrieval  time.Duration
	Duration   time.Duration
	Concurrent int

	SendRate  int           // bytes a second that a client must read on average
	ReadPause time.Duration // how long a client may stop reading; 0: 1 min

	PathLength  int // bytes of a request's address; 0: 8 KiB
	PathDepth   int // parts of its path; 0: 256
	HeaderBytes int // bytes of its header; 0: 16 KiB

	// FileSize and ResponseSize bound files and pages, and content in any format, in bytes.
	FileSize, ResponseSize int64
	// RangeFileSize bounds the files of which ranges are served. 0 selects the node's Gateway
	// settings.
	RangeFileSize    int64
	DirectoryEntries int // entries in the listing of a directory
}

// withDefaults replaces 0 by the default for limits that have one.
func (l Limits) withDefaults() Limits {
	if l.ReadPause <= 0 {
		l.ReadPause = time.Minute
	}
	if l.PathLength <= 0 {
		l.PathLength = 8 << 10
	}
	if l.PathDepth <= 0 {
		l.PathDepth = 256
	}
	if l.HeaderBytes <= 0 {
		l.HeaderBytes = 16 << 10
	}
	return l
}

// withNodeSettings replaces 0 by the node's settings for limits that follow them.
func (l Limits) withNodeSettings(gw kubo.Gateway) Limits {
	if l.Retrieval <= 0 {
		l.Retrieval = gw.RetrievalTimeout.WithDefault(kubo.DefaultRetrievalTimeout)
	}
	if l.Duration <= 0 {
		l.Duration = gw.MaxRequestDuration.WithDefault(kubo.DefaultMaxRequestDuration)
	}
	if l.Concurrent <= 0 {
		l.Concurrent = int(gw.MaxConcurrentRequests.WithDefault(int64(kubo.DefaultMaxConcurrentRequests)))
	}
	if l.RangeFileSize <= 0 {
		l.RangeFileSize = int64(gw.MaxRangeRequestFileSize.WithDefault(
			uint64(kubo.DefaultMaxRangeRequestFileSize)))
	}
	return l
}

// isUnlimited reports whether an address has no limits per client. A connection without an address
// did not come over a network.
func (l Limits) isUnlimited(a netip.Addr) bool {
	return !a.IsValid() || slices.ContainsFunc(l.Unlimited,
		func(p netip.Prefix) bool { return p.Contains(a) })
}

// connections returns the limits on connections for the server. Balancers have none.
func (g *Gateway) connections(l Limits) httpserver.Bounds {
	return httpserver.Bounds{
		Total: l.MaxConnections,
		Each:  l.ClientConnections,
		Key: func(a netip.Addr) (key netip.Addr, each, total bool) {
			o := g.options.Load()
			return forwarded.Client{Addr: a}.Key(), !o.Limits.isUnlimited(a), !o.Trust.IsProxy(a)
		},
	}
}

// beforeContent is how long a request may take before the search for content begins. It resolves
// its host name in the DNS in that time.
const beforeContent = 20 * time.Second

// writeTimeout returns the timeout of answers that are not paced: the wait for content and a
// reader's pause together.
func (l Limits) writeTimeout() time.Duration {
	if l.SendRate <= 0 {
		return 0
	}
	return beforeContent + cmp.Or(l.Retrieval, kubo.DefaultRetrievalTimeout) + l.ReadPause
}

// clients returns the step that enforces the limits per client.
func (l Limits) clients(trust Trust, refused func(limits.Kind)) step {
	o := limits.ClientOptions{
		Client: func(r *http.Request) (netip.Addr, bool) {
			c := trust.Client(r)
			return c.Key(), !c.Proxy && !l.isUnlimited(c.Addr)
		},
		Rate:       float64(l.ClientRate),
		Burst:      l.ClientBurst,
		Concurrent: l.ClientRequests,
		PathLength: l.PathLength,
		PathDepth:  l.PathDepth,
		LeastPace:  float64(l.SendRate),
		Grace:      l.ReadPause,
		Refused:    refused,
	}
	return func(next http.Handler) http.Handler { return limits.Clients(o, next) }
}

// work returns the step that bounds the concurrent work of the content handler. When stop ends, no
// request waits for content any more.
func (l Limits) work(stop context.Context, trust Trust, refused func(limits.Kind)) step {
	o := limits.WorkOptions{
		Client:     func(r *http.Request) netip.Addr { return trust.Client(r).Key() },
		Concurrent: l.Concurrent,
		Retrieval:  l.Retrieval,
		Duration:   l.Duration,
		Send:       l.writeTimeout(),
		Stop:       stop,
		MaxBytes:   l.ResponseSize,
		Refused:    refused,
	}
	return func(next http.Handler) http.Handler { return limits.Work(o, next) }
}
