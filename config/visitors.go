package config

import (
	"strings"

	"github.com/underlay/underlay/internal/gatewayconf"
)

func (g *Gateway) accessRows() []Setting {
	return []Setting{
		live(&g.WithoutKey, "gateway.without_key", gatewayconf.Everything,
			oneOf(gatewayconf.Everything, gatewayconf.Pins, gatewayconf.Nothing),
			"What a request without a gateway key gets: everything, pins or nothing. See "+
				"docs/reference/gateway.md.").sameOn(allMembers),
		live(&g.AllowedOrigins, "gateway.allowed_origins", "", each(allowedOriginProblem),
			"Websites whose pages need no key, such as https://app.example.org or "+
				"https://*.example.org. Programs can forge an origin.").sameOn(allMembers),
		live(&g.AllowedAddresses, "gateway.allowed_addresses", "", each(prefixProblem),
			"Addresses and prefixes of clients that need no key. Behind a load balancer, set "+
				"gateway.trusted_proxies too.").sameOn(allMembers),
	}
}

// allowedOriginProblem refuses origins that would admit any page, or that no browser sends.
func allowedOriginProblem(origin string) string {
	scheme, host, _ := strings.Cut(origin, "://")
	_, domain, wild := strings.Cut(host, "*")
	switch {
	case origin == "*":
		return "must name a website; to admit all, set gateway.without_key to everything"
	case originProblem(origin) != "", strings.Contains(scheme, "*"):
		return "must be a lower-case origin without a path, such as https://app.example.org"
	case wild && !strings.HasSuffix(host, ":*") && strings.Count(domain, ".") < 2 &&
		!strings.HasPrefix(domain, ".localhost"):
		return "must have * only for a port, or before your own domain, as in https://*.example.org"
	case scheme == "https" && strings.HasSuffix(host, ":443"),
		scheme == "http" && strings.HasSuffix(host, ":80"):
		return "must not have the default port, because browsers leave it out"
	}
	return ""
}
