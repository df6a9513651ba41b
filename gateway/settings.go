package gateway

import (
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/kubo/config"
)

// settings translates the node's Gateway section into boxo's settings, with kubo's defaults, and
// applies the options.
func settings(cfg *config.Config, o Options) boxo.Config {
	gw := cfg.Gateway
	c := boxo.Config{
		DeserializedResponses: gw.DeserializedResponses.WithDefault(config.DefaultDeserializedResponses),
		AllowCodecConversion: o.CodecConversion ||
			gw.AllowCodecConversion.WithDefault(config.DefaultAllowCodecConversion),
		DisableHTMLErrors: gw.DisableHTMLErrors.WithDefault(config.DefaultDisableHTMLErrors),
		NoDNSLink:         gw.NoDNSLink,
		// Programs still read it, although Ipfs-Uri has replaced it.
		DeprecatedXIpfsPath: gw.DeprecatedXIpfsPath.WithDefault(true),
		// Package limits bounds concurrent requests and the wait for content.
		MaxRequestDuration:          o.Limits.MaxRequestDuration,
		MaxRangeRequestFileSize:     int64(o.Limits.MaxRangeFileSize),
		MaxDeserializedResponseSize: int64(o.Limits.MaxFileSize),
		MaxUnixFSDAGResponseSize:    int64(o.Limits.MaxResponseSize),
		DiagnosticServiceURL: gw.DiagnosticServiceURL.WithDefault(
			config.DefaultDiagnosticServiceURL),
		MetricsRegistry: o.BoxoMetrics,
	}
	c.PublicGateways = publicGateways(gw.PublicGateways, c.DeserializedResponses)
	return c
}

// publicGateways returns the rules for host names from the node's settings, in addition to kubo's
// default: localhost isolates each CID in a subdomain. A host name set to null removes such a
// default.
func publicGateways(specs map[string]*config.GatewaySpec,
	deserialized bool) map[string]*boxo.PublicGateway {
	hosts := map[string]*boxo.PublicGateway{
		// kubo leaves DeserializedResponses unset here, so "localhost" serves only raw blocks on port 80,
		// although all other ports serve pages. Here all ports follow the general setting.
		"localhost": {
			Paths:                 []string{"/ipfs/", "/ipns/", "/p2p/"},
			UseSubdomains:         true,
			DeserializedResponses: deserialized,
		},
	}
	for host, spec := range specs {
		if spec == nil {
			delete(hosts, host)
			continue
		}
		hosts[host] = &boxo.PublicGateway{
			Paths:                 spec.Paths,
			UseSubdomains:         spec.UseSubdomains,
			NoDNSLink:             spec.NoDNSLink,
			InlineDNSLink:         spec.InlineDNSLink.WithDefault(config.DefaultInlineDNSLink),
			DeserializedResponses: spec.DeserializedResponses.WithDefault(deserialized),
		}
	}
	return hosts
}
