package config

import (
	"encoding/hex"

	"github.com/underlay/underlay/internal/weburl"
)

// cloudflareRanges are the prefixes from which Cloudflare connects to an origin, as published at
// https://www.cloudflare.com/ips/.
const cloudflareRanges = `
	103.21.244.0/22 103.22.200.0/22 103.31.4.0/22 104.16.0.0/13 104.24.0.0/14 108.162.192.0/18
	131.0.72.0/22 141.101.64.0/18 162.158.0.0/15 172.64.0.0/13 173.245.48.0/20 188.114.96.0/20
	190.93.240.0/20 197.234.240.0/22 198.41.128.0/17
	2400:cb00::/32 2405:8100::/32 2405:b500::/32 2606:4700::/32 2803:f800::/32 2a06:98c0::/29
	2c0f:f248::/32`

// HasCDN reports whether the settings name a CDN to purge.
func (g Gateway) HasCDN() bool { return g.PurgeURL != "" || g.CloudflareZone != "" }

func zoneProblem(id string) string {
	raw, err := hex.DecodeString(id)
	return unless(err == nil && len(raw) == 16,
		"must be the zone ID from the domain's overview page at Cloudflare, 32 hexadecimal digits")
}

// cloudflareURLProblem refuses plain HTTP to other machines, because each call carries the token.
func cloudflareURLProblem(given weburl.URL) string {
	u := secureURL(string(given))
	return unless(u != nil && u.User == nil,
		"must be a URL such as https://api.cloudflare.com/client/v4")
}
