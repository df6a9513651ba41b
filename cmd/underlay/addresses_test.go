package main

import (
	"net/netip"
	"strings"
	"testing"

	kuboconfig "github.com/ipfs/kubo/config"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

func TestNodeSettingsNameTheListeners(t *testing.T) {
	const api, own = "/ip4/127.0.0.1/tcp/9095 ", "/ip4/0.0.0.0/tcp/8080"
	for want, change := range map[string]func(*config.Config){
		api + own:                              func(*config.Config) {},
		api + "/ip6/::1/tcp/81":                func(c *config.Config) { c.Gateway.Listen = "[::1]:81" },
		"/dns/localhost/tcp/1 " + own:          func(c *config.Config) { c.API.Listen = "localhost:1" },
		"/ip4/127.0.0.1/tcp/9095/https " + own: func(c *config.Config) { c.API.TLSCert = "cert.pem" },
		api + "/dns/gw.example/tcp/443/https " + own: func(c *config.Config) {
			c.Gateway.PublicURL = "https://user:password@gw.example/"
		},
		api + "/ip4/192.0.2.1/tcp/80 " + own: func(c *config.Config) {
			c.Gateway.PublicURL = "http://192.0.2.1"
		},
		api + "/ip4/0.0.0.0/tcp/82": func(c *config.Config) {
			c.Gateway.Listen, c.Gateway.PublicURL = ":82", "https://example.org/gateway"
		},
	} {
		var conf config.Config
		conf.API.Listen, conf.Gateway.Listen = "127.0.0.1:9095", ":8080"
		change(&conf)
		var node kuboconfig.Config
		for range 2 { // it is applied again to its own result
			testkit.Must(t, nodeSettings(conf, netip.Addr{}, &node))
		}
		all := append(node.Addresses.API, node.Addresses.Gateway...)
		if got := strings.Join(all, " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		for _, address := range all {
			if _, err := ma.NewMultiaddr(address); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestNodeAnnouncesThePublicAddress(t *testing.T) {
	const tcp, quic = "/ip4/203.0.113.7/tcp/4001", "/ip4/203.0.113.7/udp/4001/quic-v1"
	const own = "/dns4/ipfs.example.org/tcp/4001"
	for name, c := range map[string]struct {
		addresses map[string]any
		want      string
	}{
		"the defaults":      {nil, tcp + " " + quic},
		"more of one's own": {map[string]any{"AppendAnnounce": []any{own}}, own + " " + tcp + " " + quic},
		"only one's own":    {map[string]any{"Announce": []any{own}}, ""},
		"other listeners": {map[string]any{"Swarm": []any{"/ip4/127.0.0.1/tcp/4001",
			"/ip4/0.0.0.0/tcp/0", "/ip4/0.0.0.0/tcp/5"}}, "/ip4/203.0.113.7/tcp/5"},
	} {
		var conf config.Config
		conf.API.Listen, conf.Gateway.Listen = "127.0.0.1:9095", ":8080"
		if c.addresses != nil {
			conf.IPFS = map[string]any{"Addresses": c.addresses}
		}
		node, err := kuboconfig.InitWithIdentity(kuboconfig.Identity{})
		for n := 0; n < 2 && err == nil; n++ { // it is applied again to its own result
			err = nodeSettings(conf, netip.MustParseAddr("203.0.113.7"), node)
		}
		testkit.Must(t, err)
		if got := strings.Join(node.Addresses.AppendAnnounce, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
