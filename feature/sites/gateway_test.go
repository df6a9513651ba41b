package sites

import (
	"testing"

	"github.com/underlay/underlay/feature/sites/domains"
)

func TestReserves(t *testing.T) {
	for _, c := range []struct {
		sites, gateway, host string
		want                 bool
	}{
		{"sites.test", "https://gateway.test", "shop.sites.test", true},
		{"sites.test", "https://gateway.test", "sites.test", false},
		{"sites.test", "https://gateway.test", "a.shop.sites.test", false},
		{"sites.test", "https://gateway.test", "shop.websites.test", false},
		{"sites.test", "https://www.sites.test:8443", "www.sites.test", false},
		{"sites.test", "https://WWW.sites.test", "www.sites.test", false},
		{"", "https://gateway.test", "localhost", false},
	} {
		hosts := domains.Settings{Sites: c.sites, Gateway: c.gateway}
		s := newSites(parts{Options: Options{Hosts: hosts}})
		if got := s.Reserves(c.host); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
