package gateway

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/config"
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
		NamesOver: func(namesys.NameSystem) namesys.NameSystem { return dns }})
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
