package domains

import (
	"fmt"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/test/dnstest"
)

func TestApexGetsNoAddresses(t *testing.T) {
	w := startWeb(t)
	for gateway, records := range map[string][]string{
		"a CNAME of a balancer":  {"gw.test CNAME lb.cloud.test", "lb.cloud.test A 127.0.0.1"},
		"an alias of a balancer": {"gw.test A 127.0.0.1"},
	} {
		w.resolver.Set(append(records, "eu.shop.test NS ns.test", "co.uk NS ns.test",
			"old.test A 127.0.0.2")...)
		for host, kind := range map[string]string{"shop.test": "ALIAS", "eu.shop.test": "ALIAS",
			"shop.co.uk": "ALIAS", "old.test": "ALIAS", "www.shop.co.uk": "CNAME"} {
			got := w.Check(t.Context(), host, "k51shop")
			explained := strings.Contains(got.Text, "ANAME") && strings.Contains(got.Text, "www."+host)
			if want := fmt.Sprintf("[{%s %s gw.test.}]", host, kind); fmt.Sprint(got.Records) != want ||
				explained != (kind == "ALIAS") {
				t.Errorf("%s behind %s: %+v, want %s", host, gateway, got, want)
			}
		}
	}
}

func TestApexThatWorks(t *testing.T) {
	w := startWeb(t)
	for name, c := range map[string]struct{ host, ip, state, text string }{
		"flattened":                   {"shop.test", "1", api.DomainWorks, "works"},
		"proxied, or other addresses": {"shop.test", "4", api.DomainWorks, "through"},
		"a redirect to the name":      {"shop.test", "7", api.DomainWorks, "redirects to www.shop.test"},
		"a redirect to no name":       {"cafe.test", "7", api.DomainWrongRecord, "Add that domain"},
	} {
		w.resolver.Set("gw.test CNAME lb.cloud.test", "lb.cloud.test A 127.0.0.1",
			c.host+" A 127.0.0."+c.ip)
		got := w.Check(t.Context(), c.host, "k51shop")
		if got.State != c.state || !strings.Contains(got.Text, c.text) {
			t.Errorf("%s: %+v, want %s and %q", name, got, c.state, c.text)
		}
	}
}

// A balancer gives other addresses to the provider of a flattened record than to this peer.
func TestFlattenedApexWithoutCertificate(t *testing.T) {
	balancer := httptest.NewTLSServer(nil) // its certificate is for example.com
	defer balancer.Close()
	at, _ := url.Parse(balancer.URL)
	for gateway, want := range map[string]string{"example.com": api.DomainCertificate,
		"gw.test": api.DomainWrongRecord} {
		d := New(Options{NameAt: shop,
			Dials: reach.Networks([]netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}),
			Settings: Settings{Gateway: "https://" + gateway + ":" + at.Port(),
				Resolver: dnstest.Start(t, gateway+" A 127.0.0.2", "shop.test A 127.0.0.1").Addr}})
		if got := d.Check(t.Context(), "shop.test", "k51shop"); got.State != want {
			t.Errorf("with the gateway %s: %+v, want %s", gateway, got, want)
		}
	}
}
