package main

import (
	"strings"
	"testing"

	kuboconfig "github.com/ipfs/kubo/config"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/config"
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
			if err := nodeSettings(conf, &node); err != nil {
				t.Fatal(err)
			}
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
