package proxy

import (
	"net/http"
	"net/netip"
	"slices"

	"github.com/underlay/underlay/proxy/access"
)

// ownVia is the Via header that ExposeLateErrors adds to a request.
const ownVia = "1.1 underlay"

// ThroughBalancer reports whether a balancer has chosen the peer for a request. An HTTP balancer
// adds a header. A TCP balancer leaves no sign, so assumed makes every caller count, except those
// on loopback. A changed port is no sign, because a tunnel or a container's port leads to one peer.
func ThroughBalancer(r *http.Request, assumed bool) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if assumed && err == nil && !from.Addr().IsLoopback() {
		return true
	}
	sent := r.Header.Clone()
	if slices.Equal(sent.Values("Via"), []string{ownVia}) {
		sent.Del("Via")
	}
	return access.ThroughProxy(&http.Request{Header: sent})
}
