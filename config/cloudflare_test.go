package config

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestCloudflareAsTrustedProxy(t *testing.T) {
	proxies := Gateway{TrustedProxies: []string{"10.0.0.0/16", "cloudflare"}}.Proxies()
	if want := 1 + len(strings.Fields(cloudflareRanges)); len(proxies) != want {
		t.Errorf("got %d prefixes, want %d", len(proxies), want)
	}
	for address, want := range map[string]bool{"10.0.0.1": true, "172.70.1.1": true,
		"2606:4700::1": true, "104.28.0.1": false, "192.0.2.1": false} {
		has := func(p netip.Prefix) bool { return p.Contains(netip.MustParseAddr(address)) }
		if got := slices.ContainsFunc(proxies, has); got != want {
			t.Errorf("%s is trusted: %t, want %t", address, got, want)
		}
	}
}

func TestCloudflareSettings(t *testing.T) {
	for want, change := range map[string]func(*Gateway){
		"":                           func(*Gateway) {},
		"32 hexadecimal digits":      func(g *Gateway) { g.CloudflareZone = "example.org" },
		"must be set together":       func(g *Gateway) { g.CloudflareTokenFile = "" },
		"gateway.cloudflare_url":     func(g *Gateway) { g.CloudflareURL = "http://proxy.example" },
		"gateway.trusted_proxies[0]": func(g *Gateway) { g.TrustedProxies = []string{"fastly"} },
	} {
		c := Default(nil)
		c.DataDir = t.TempDir()
		c.Gateway.TrustedProxies = []string{"cloudflare"}
		c.Gateway.CloudflareZone, c.Gateway.CloudflareTokenFile = strings.Repeat("0a", 16), "token"
		change(&c.Gateway)
		err := c.Validate()
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
