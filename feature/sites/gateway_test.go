package sites

import (
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/peer/shared/keys"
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
		s := newSites(dependencies{Options: Options{Hosts: hosts}})
		if got := s.Reserves(c.host); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// A takedown ends the open tabs of all versions before it, however the name comes back.
func TestEarlierVersionsEndWithATakedown(t *testing.T) {
	for steps, want := range map[string]string{
		"a b c":           "b a",
		"a b up":          "a",
		"a b down up":     "",
		"a b down b":      "",
		"a b down c":      "",
		"a b down c d":    "c",
		"a b down up c":   "b",
		"a b down up a c": "a b",
	} {
		var n keys.Site
		for i, step := range strings.Fields(steps) {
			r := request{stamp: keys.SiteStamp{At: time.Unix(int64(1+i), 0)}}
			v := keys.SiteVersion{Cid: step}
			if step == "down" || step == "up" {
				r.NameRequest, v = api.NameRequest{Gone: new(step == "down")}, keys.SiteVersion{}
			}
			r.apply(&n, v)
		}
		var got []string
		for _, v := range earlierVersions(n) {
			got = append(got, v.Cid)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("after %s: %q, want %q", steps, got, want)
		}
	}
}
