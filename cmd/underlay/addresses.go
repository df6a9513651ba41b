package main

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/internal/gatewayconf"
)

// nodeSettings applies the peer's settings to kubo's configuration. The node ignores the addresses
// of the API and the gateway, but clients read them: without Addresses.Gateway, IPFS WebUI sends
// previews to a public gateway. public is the machine's address at its NAT, or the zero value.
func nodeSettings(c config.Config, public netip.Addr, node *kuboconfig.Config) error {
	node.Addresses.API = kuboconfig.Strings{multiaddrOf(c.API.Listen, c.API.HasTLS())}
	node.Addresses.Gateway = nil
	// Clients use the first address, and a multiaddr cannot have a path.
	if link, err := url.Parse(gatewayLinks(c.Gateway).URL); err == nil && link.Host != "" &&
		len(link.Path) <= 1 {
		secure := link.Scheme == "https"
		port := "80"
		if secure {
			port = "443"
		}
		address := net.JoinHostPort(link.Hostname(), cmp.Or(link.Port(), port))
		node.Addresses.Gateway = kuboconfig.Strings{multiaddrOf(address, secure)}
	}
	node.Addresses.Gateway = append(node.Addresses.Gateway, multiaddrOf(c.Gateway.Listen, false))
	if err := config.MergeIPFS(node, c.IPFS); err != nil {
		return err
	}
	announceAt(public, node)
	return nil
}

// announceAt makes the node announce its TCP and QUIC ports at the public address of a one-to-one
// NAT. A node that must learn this address from others may never announce it for TCP. The
// operator's Addresses.Announce takes precedence.
func announceAt(public netip.Addr, node *kuboconfig.Config) {
	a := &node.Addresses
	if !public.IsValid() || len(a.Announce) > 0 {
		return
	}
	for _, listener := range a.Swarm {
		port := translatedPort.FindStringSubmatch(listener)
		if port == nil {
			continue
		}
		if addr := "/ip4/" + public.String() + port[1]; !slices.Contains(a.AppendAnnounce, addr) {
			a.AppendAnnounce = append(a.AppendAnnounce, addr)
		}
	}
}

// translatedPort matches a listener on all IPv4 addresses with a fixed port.
var translatedPort = regexp.MustCompile(`^/ip4/0\.0\.0\.0(/tcp/[1-9]\d*|/udp/[1-9]\d*/quic-v1)$`)

// multiaddrOf converts HOST:PORT. An empty host means all interfaces.
func multiaddrOf(address string, secure bool) string {
	host, port, _ := net.SplitHostPort(address) // validated when loaded
	text := "/dns/" + host
	if ip, err := netip.ParseAddr(cmp.Or(host, "0.0.0.0")); ip.Is4() {
		text = "/ip4/" + ip.String()
	} else if err == nil {
		text = "/ip6/" + ip.WithZone("").String()
	}
	text += "/tcp/" + port
	if secure {
		text += "/https"
	}
	return text
}

// gatewayLinks returns the gateway for the console's links: gateway.public_url, or else the first
// of gateway.hosts that serves content. Browsers may not reach this peer's own listener.
func gatewayLinks(conf config.Gateway) console.Gateway {
	_, port, _ := net.SplitHostPort(conf.Listen)
	links := console.Gateway{URL: conf.PublicURL.Bare(), Port: port}
	for _, kind := range []string{gatewayconf.Deserialised, gatewayconf.Subdomain} {
		for _, name := range slices.Sorted(maps.Keys(conf.Hosts)) {
			if conf.Hosts[name].Kind == kind && !strings.Contains(name, "*") && links.URL == "" {
				// A load balancer terminates TLS; see docs/reference/gateway.md.
				links.URL = "https://" + name
			}
		}
	}
	return links
}

// gatewayURL returns the gateway's URL for clients.
func gatewayURL(conf config.Gateway) string {
	return cmp.Or(gatewayLinks(conf).URL, listenerURL("http://", conf.Listen))
}

// listenerURL returns the URL of HOST:PORT, or "" if the listener is off. Its host is 0.0.0.0 for a
// listener on all addresses.
func listenerURL(scheme, address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return ""
	}
	return scheme + net.JoinHostPort(cmp.Or(host, "0.0.0.0"), port)
}

// localAddr returns the address at which this machine reaches a listener.
func localAddr(addr net.Addr) string {
	host, port, err := net.SplitHostPort(addr.String())
	if err != nil {
		return addr.String()
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}
