package config

import (
	"net/netip"
	"slices"
	"strings"
)

// Words in the lists of trusted proxies.
const (
	cloudflareWord = "cloudflare" // Cloudflare's addresses
	noProxyWord    = "none"       // only for S3, where an empty list means the gateway's
)

// Proxies returns the prefixes that gateway.trusted_proxies stands for.
func (g Gateway) Proxies() []netip.Prefix { return proxyPrefixes(g.TrustedProxies) }

// S3Proxies returns the prefixes of the proxies that bucket policies trust.
func (c Config) S3Proxies() []netip.Prefix {
	if len(c.S3.TrustedProxies) == 0 {
		return c.Gateway.Proxies()
	}
	return proxyPrefixes(c.S3.TrustedProxies)
}

func proxyPrefixes(list []string) []netip.Prefix {
	prefixes := Prefixes(list)
	if slices.Contains(list, cloudflareWord) {
		prefixes = append(prefixes, Prefixes(strings.Fields(cloudflareRanges))...)
	}
	return prefixes
}

func proxyProblem(text string) string {
	return unless(text == cloudflareWord || prefixProblem(text) == "",
		"must be an address or a prefix, for example 10.0.0.0/16, or the word "+cloudflareWord)
}

func checkS3Proxies(fs *faults, path string, list []string) {
	if slices.Contains(list, noProxyWord) {
		fs.note(path, unless(len(list) == 1, "must have either proxies or the word "+noProxyWord))
		return
	}
	each(proxyProblem)(fs, path, list)
}
