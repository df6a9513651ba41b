package gateway

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/gatewayconf"
)

// unsteadyDNS has a DNSLink for all names, unless it has an error.
type unsteadyDNS struct {
	namesys.NameSystem
	to  path.Path
	err atomic.Pointer[error]
}

func (d *unsteadyDNS) Resolve(_ context.Context, p path.Path,
	_ ...namesys.ResolveOption) (r namesys.Result, err error) {
	if failure := d.err.Load(); failure != nil {
		return r, *failure
	}
	r.Path, err = path.Join(d.to, p.Segments()[2:]...)
	return r, err
}

// While DNS fails, the host of a website does not become a gateway for all content.
func TestWebsiteWhileDNSFails(t *testing.T) {
	node := newNode(t, false, func(c *config.Config) { c.Gateway.NoFetch = true })
	dns := &unsteadyDNS{to: add(t, node, folder(map[string]string{"index.html": "<home>"}))}
	other := add(t, node, folder(map[string]string{"index.html": "<other>"})).String() + "/"
	g := start(t, Options{Node: node,
		WrapNames: func(namesys.NameSystem) namesys.NameSystem { return dns }})
	g.expect(t, "site.test/", "<home>")
	for _, failure := range []error{&net.DNSError{Err: "server misbehaving", IsTemporary: true},
		context.DeadlineExceeded} {
		dns.err.Store(&failure)
		g.expect(t, "site.test/", "!200 OK", "!404 Not", "no-store")
		g.expect(t, "site.test"+other, "!200 OK", "!404 Not", "no-store")
		g.expect(t, "gateway.test"+other, "<other>") // a gateway needs no DNS
	}
	dns.err.Store(&namesys.ErrMissingDNSLinkRecord)
	g.expect(t, "site.test"+other, "<other>")
}

// A name that cannot be read is served neither without its rules, nor as the gateway's front page.
func TestUnreadableName(t *testing.T) {
	s := newShop(t)
	id := s.publish(t, folder(map[string]string{"index.html": "<home>"}), version{})
	s.unreadable.Store(true)
	for _, at := range []string{"shop.test/", "www.shop.test/", "shop.test/ipfs/" + id + "/",
		"my-shop.ipns.localhost/", "localhost/ipns/my-shop/", "127.0.0.1/ipns/my-shop/"} {
		s.expect(t, at, "503 Service", "no-store")
	}
	s.expect(t, "127.0.0.1/ipfs/"+id+"/", "<home>")
}

// hangingDNS resolves the shop's name. Lookups of other names are counted, and end as those of a
// resolver that never responds.
type hangingDNS struct {
	*shop
	asked atomic.Int32
}

func (d *hangingDNS) Resolve(ctx context.Context, p path.Path,
	_ ...namesys.ResolveOption) (namesys.Result, error) {
	if _, ours, _ := d.At(ctx, p.Segments()[1]); ours {
		return d.shop.Resolve(ctx, p)
	}
	if ctx.Value(http.ServerContextKey) != nil { // a request waits
		d.asked.Add(1)
	}
	return namesys.Result{}, &net.DNSError{Err: "i/o timeout", IsTimeout: true}
}

// The cluster's own hosts do not wait for DNS.
func TestOwnHostsNeedNoLookup(t *testing.T) {
	s := newShop(t)
	id := s.publish(t, folder(map[string]string{"index.html": "<home>"}), version{})
	dns, content := &hangingDNS{shop: s}, "/ipfs/"+id+"/"
	g := start(t, Options{Node: s.node, Sites: s, PublicHost: "public.test",
		WrapNames: func(namesys.NameSystem) namesys.NameSystem { return dns },
		Hosts: map[string]Host{"files.test": {Kind: gatewayconf.Deserialised},
			"dweb.test":           {Kind: gatewayconf.Subdomain},
			"*.linked.sites.test": {Kind: gatewayconf.Website}}})
	for _, c := range []struct {
		address, want string
		looksUp       bool
	}{
		{"public.test" + content, "<home>", false},
		{"Public.test.:8080" + content, "<home>", false},
		{"public.test/ipns/my-shop/", "<home>", false},
		{"public.test/", "200 OK", false},
		{"files.test" + content, "<home>", false},
		{"dweb.test" + content, "301 Moved", false},
		{id + ".ipfs.dweb.test/", "<home>", false},
		{"my-shop.ipns.dweb.test/", "<home>", false},
		{"shop.test/", "<home>", false},
		{"www.shop.test/", "301 Moved", false},
		{"192.0.2.1" + content, "<home>", false},
		{"[::1]:8080" + content, "<home>", false},
		{"localhost/nothing", "404 Not", false},
		{id + ".ipfs.localhost/", "<home>", false},
		{"peer-1:8080" + content, "<home>", false},
		// These may have a website.
		{"unused.sites.test/", "404 Not", true},
		{"files.test/", "200 OK", true},
		{"docs.linked.sites.test/", "404 Not", true},
		{"balancer.test" + content, "<home>", true},
	} {
		g.expect(t, c.address, c.want)
		if asked := dns.asked.Swap(0); asked > 0 != c.looksUp {
			t.Errorf("%s: %d lookups", c.address, asked)
		}
	}
}
