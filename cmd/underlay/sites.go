package main

import (
	"maps"
	"net"
	"net/url"
	"slices"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/certs"
	"github.com/underlay/underlay/peer/denylist"
	"github.com/underlay/underlay/peer/domains"
	"github.com/underlay/underlay/proxy/access"
)

// siteOptions returns the options for published names, their domains and their certificates.
func siteOptions(g config.Gateway, live *settings) (o peer.Sites, err error) {
	o.Account = access.OwnerNamed
	if g.PurgeURL != "" {
		o.Purge = denylist.Hook{URL: g.PurgeURL, TokenFile: g.PurgeTokenFile}.PurgeNames
	}
	o.Domains = domains.Settings{Gateway: gatewayURL(g), Sites: g.SitesDomain, Resolver: g.DNSServer,
		Hosts: func() []string { return slices.Collect(maps.Keys(live.now.Load().Gateway.Hosts)) }}
	if g.TLSListen == "" {
		return o, nil
	}
	// Without a port in the gateway's URL, visitors use the standard ports, which may be forwarded.
	if u, err := url.Parse(o.Domains.Gateway); err == nil && u.Port() != "" && u.Port() != "80" {
		_, o.Domains.HTTPPort, _ = net.SplitHostPort(g.Listen) // validated when loaded
		if _, o.Domains.HTTPSPort, _ = net.SplitHostPort(g.TLSListen); u.Scheme == "https" {
			o.Domains.HTTPSPort = u.Port()
		}
	}
	o.HTTPS = &certs.Settings{Directory: string(g.ACMEDirectory), Email: g.ACMEEmail, HTTP: g.Listen,
		HTTPS: g.TLSListen}
	o.HTTPS.Roots, err = g.ReadACMERoots()
	return o, err
}
