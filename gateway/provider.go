package gateway

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/ipfs/kubo/config"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/internal/gatewayconf"
)

// largestNodeBlock is the size of the largest block that other nodes fetch.
const largestNodeBlock = 2 << 20

// provider is the gateway as a source of blocks for other nodes. The zero value is none.
type provider struct {
	host string
	addr ma.Multiaddr
}

// newProvider returns the provider at Options.ProviderURL. There is none unless outside nodes can
// fetch every block of the cluster there: a node that reaches the gateway no longer uses bitswap.
func newProvider(o Options, gw config.Gateway, hosts hostRules) provider {
	u, err := url.Parse(o.ProviderURL)
	if err != nil || u.Scheme != "https" || u.User != nil || u.RawQuery != "" || len(u.Path) > 1 {
		return provider{}
	}
	host, kind := canonicalHost(u.Hostname()), "/dns4/"
	if ip, err := netip.ParseAddr(host); ip.Is4() {
		kind = "/ip4/"
	} else if err == nil {
		kind = "/ip6/"
	}
	addr, err := ma.NewMultiaddr(kind + host + "/tcp/" + cmp.Or(u.Port(), "443") + "/tls/http")
	if err != nil || !manet.IsPublicAddr(addr) || !strings.ContainsAny(host, ".:") {
		return provider{}
	}
	if most := o.Limits.MaxResponseSize; most > 0 && most < largestNodeBlock || gw.NoFetch ||
		o.Access.WithoutKey == gatewayconf.Nothing ||
		!hosts.serves(canonicalHost(u.Host), "/ipfs") {
		return provider{}
	}
	return provider{host, addr}
}

// serves reports whether a request asks the provider for one block.
func (p provider) serves(r *http.Request) bool {
	block, ok := strings.CutPrefix(r.URL.Path, "/ipfs/")
	return p.addr != nil && r.URL.RawQuery == "format=raw" && ok && !strings.Contains(block, "/") &&
		strings.Trim(hostOnly(r.Host), "[]") == p.host
}

// isFromNode reports whether a request for a block comes from a node's bitswap. That asks all its
// providers for every block that it wants, with HEAD, and drops those that do not respond within
// seconds. The gateway must not search for these blocks, or two clusters would ask each other.
func isFromNode(r *http.Request) bool {
	return r.Method == http.MethodHead || strings.HasPrefix(r.UserAgent(), "kubo/")
}
