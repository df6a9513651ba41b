package gateway

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/ipfs/boxo/namesys"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/testkit"
)

// withPublicSite returns the options of a gateway whose hosts all have a DNSLink.
func withPublicSite(t *testing.T) (Options, *unsteadyDNS) {
	s := newShop(t)
	s.publish(t, folder(map[string]string{"index.html": "<shop>"}), version{})
	dns := &unsteadyDNS{to: add(t, s.node,
		folder(map[string]string{"index.html": "<home>", "a.txt": "<a>"}))}
	link := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<private>") }
	return Options{Node: s.node, Sites: s, PublicHost: "public.test",
		Private:   map[string]http.Handler{gatewayconf.PrivatePath: http.HandlerFunc(link)},
		WrapNames: func(namesys.NameSystem) namesys.NameSystem { return dns }}, dns
}

// The own hosts serve their DNSLinks from the first request on, and the gateway's links still work.
func TestDNSLinksOfOwnHosts(t *testing.T) {
	o, dns := withPublicSite(t)
	g := start(t, o)
	for range 2 {
		for address, want := range map[string]string{
			"public.test/":                             "<home>",
			"Public.test.:8080/a.txt":                  "<a>",
			"public-test.ipns.localhost/":              "<home>",
			"public.test" + dns.to.String() + "/a.txt": "<a>",
			"public.test/ipns/public.test/a.txt":       "<a>",
			"public.test/readyz":                       "200 OK",
			"public.test/_underlay/link":               "<private>",
			"public.test/routing/v1/providers/no-cid":  "400 Bad",
			"unused.sites.test/":                       "<home>",
		} {
			g.expect(t, address, want)
		}
		use, err := g.Replace(complete(o))
		testkit.Must(t, err)
		use()
	}
	o.Hosts = map[string]Host{"*": {Kind: gatewayconf.Deserialised, DNSLink: new(false)}}
	start(t, o).expect(t, "public.test/", "200 OK", "!<home>", "!no-store")
}

func TestPublicHostFollowsDNS(t *testing.T) {
	o, dns := withPublicSite(t)
	dns.err.Store(&context.DeadlineExceeded)
	g := start(t, o)
	g.expect(t, "public.test/", "200 OK", "!<home>", "no-store")
	dns.err.Store(nil)
	testkit.Await(t, "the website", g.active.Load().public.exists)

	g.background.Close() // from here on, only the test refreshes
	last := []string{"<home>"}
	for _, step := range []struct {
		err  *error
		want []string
	}{
		{&context.DeadlineExceeded, []string{"!200 OK", "!404 Not", "no-store"}},
		{&namesys.ErrMissingDNSLinkRecord, []string{"200 OK", "!<home>", "max-age"}},
		{&context.DeadlineExceeded, []string{"200 OK", "!<home>", "max-age"}},
		{nil, []string{"<home>"}},
	} {
		dns.err.Store(step.err)
		g.expect(t, "public.test/", last...) // a request does not query DNS
		_ = g.active.Load().public.refresh(t.Context())
		g.expect(t, "public.test/", step.want...)
		g.expect(t, "public.test"+dns.to.String()+"/a.txt", "<a>")
		last = step.want
	}
}
