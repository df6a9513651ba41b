package gateway

import (
	"net/http"
	"strings"

	"github.com/maypok86/otter/v2"

	"github.com/underlay/underlay/gateway/content"
)

// maxCachedHosts is the number of hosts whose names a gateway caches.
const maxCachedHosts = 10_000

// hostCache caches the hosts that belong to names, so that their cached files need no lookup.
type hostCache struct {
	byHost   *otter.Cache[string, hostEntry]
	revision func() (revision uint64, usable bool)
}

// hostEntry is the translation of a host, at one revision of the names.
type hostEntry struct {
	address  string
	origin   content.Origin
	revision uint64
}

func newHostCache(names content.Names) *hostCache {
	return &hostCache{revision: names.Revision, byHost: otter.Must(&otter.Options[string, hostEntry]{
		MaximumSize: maxCachedHosts, Executor: func(work func()) { work() }})} // without goroutines
}

// add caches the host of a located request, given its original path. Without an address,
// the host may still be the subdomain of an IPNS key.
func (c *hostCache) add(r *http.Request, requested string, to hostEntry) {
	if to.address == "" {
		to.address, _, _ = strings.Cut(r.Host, ".")
		if !to.origin.Subdomain || r.URL.Path != "/ipns/"+to.address+requested {
			return
		}
	}
	// A client can vary the port, and make it as long as a header.
	const longestHost = 253 + len(":65535")
	if known, _ := c.byHost.GetIfPresent(r.Host); known != to && len(r.Host) <= longestHost {
		to.address, to.origin.OwnHost = strings.Clone(to.address), strings.Clone(to.origin.OwnHost)
		c.byHost.Set(strings.Clone(r.Host), to)
	}
}

// translate returns the content path of a request to a cached host. It leaves out the paths
// that other steps may claim.
func (c *hostCache) translate(r *http.Request) (path string, origin content.Origin, known bool) {
	if isContentPath(r.URL.Path) || isPrivate(r) || !strings.HasPrefix(r.URL.Path, "/") {
		return "", origin, false
	}
	to, known := c.byHost.GetIfPresent(r.Host)
	if !known {
		return "", origin, false
	}
	now, _ := c.revision() // the content handler checks whether it is usable
	return "/ipns/" + to.address + r.URL.Path, to.origin, now == to.revision
}
