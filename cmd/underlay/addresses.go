package main

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/config"
)

// nodeSettings applies the peer's settings to kubo's configuration. The node ignores the addresses
// of the API and the gateway, but clients read them: without Addresses.Gateway, IPFS WebUI sends
// previews to a public gateway.
func nodeSettings(c config.Config, node *kuboconfig.Config) error {
	node.Addresses.API = kuboconfig.Strings{multiaddrOf(c.API.Listen, c.API.TLSCert != "")}
	node.Addresses.Gateway = nil
	// Clients use the first address, and a multiaddr cannot have a path.
	if public, err := url.Parse(gatewayLinks(c.Gateway).URL); err == nil && public.Host != "" &&
		len(public.Path) <= 1 {
		secure, port := public.Scheme == "https", "80"
		if secure {
			port = "443"
		}
		address := net.JoinHostPort(public.Hostname(), cmp.Or(public.Port(), port))
		node.Addresses.Gateway = kuboconfig.Strings{multiaddrOf(address, secure)}
	}
	node.Addresses.Gateway = append(node.Addresses.Gateway, multiaddrOf(c.Gateway.Listen, false))
	return config.MergeIPFS(node, c.IPFS)
}

// multiaddrOf converts HOST:PORT. An empty host means all interfaces.
func multiaddrOf(address string, secure bool) string {
	host, port, _ := net.SplitHostPort(address) // validated when loaded
	text := "/dns/" + host
	if ip, err := netip.ParseAddr(cmp.Or(host, "0.0.0.0")); ip.Is4() {
		text = "/ip4/" + ip.String()
	} else if err == nil {
		text = "/ip6/" + ip.WithZone("").String()
	}
	if text += "/tcp/" + port; secure {
		text += "/https"
	}
	return text
}
