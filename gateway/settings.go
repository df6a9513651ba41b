package gateway

import (
	"cmp"

	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/gateway/content"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/gatewayconf"
)

// contentOptions returns the options of the content handler. They follow the node's Gateway
// section, with kubo's defaults, unless the gateway's options say otherwise.
func (g *Gateway) contentOptions(o Options, cfg *config.Config,
	names namesys.NameSystem) (content.Options, error) {
	c, err := g.sources(o, cfg, names)
	if err != nil {
		return c, err
	}
	gw := cfg.Gateway
	c.Policy = o.Policy
	c.Names = o.Sites
	c.MaxNameTTL = cfg.Ipns.MaxCacheTTL.WithDefault(0)
	c.Metrics = o.BoxoMetrics
	c.PageSize = o.Limits.MaxDirectoryEntries
	c.FixedHeaders = canonicalHeaders(gw.HTTPHeaders)
	c.Config = boxo.Config{
		DeserializedResponses: true, // each host decides, see content.Origin
		DisableHTMLErrors:     true, // package pages has better ones
		AllowCodecConversion: o.CodecConversion ||
			gw.AllowCodecConversion.WithDefault(config.DefaultAllowCodecConversion),
		// Programs still read it, although Ipfs-Uri has replaced it.
		DeprecatedXIpfsPath: gw.DeprecatedXIpfsPath.WithDefault(true),
		// Package limits bounds concurrent requests and the wait for content.
		MaxRequestDuration:          o.Limits.MaxRequestDuration,
		MaxRangeRequestFileSize:     int64(o.Limits.MaxRangeFileSize),
		MaxDeserializedResponseSize: int64(o.Limits.MaxFileSize),
		MaxUnixFSDAGResponseSize:    int64(o.Limits.MaxResponseSize),
	}
	own := pages.Options{Landing: o.LandingPage, Robots: o.RobotsFile, Logger: o.Logger,
		PinsOnly:    o.Access.WithoutKey == gatewayconf.Pins,
		PlainErrors: gw.DisableHTMLErrors.WithDefault(config.DefaultDisableHTMLErrors),
		Diagnostics: gw.DiagnosticServiceURL.WithDefault(config.DefaultDiagnosticServiceURL)}
	if o.LandingPage == "" {
		own.Redirect = cmp.Or(o.RootRedirect, gw.RootRedirect)
	}
	c.Pages, err = pages.New(own)
	return c, err
}
