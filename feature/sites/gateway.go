package sites

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/underlay/underlay/gateway"
)

// At implements gateway.Sites.
func (p *Sites) At(ctx context.Context, address string) (gateway.Name, bool, error) {
	n, ok, err := p.o.Names.At(ctx, address)
	if err != nil || !ok {
		return gateway.Name{}, false, err
	}
	files := make(map[string]string)
	for _, v := range append(slices.Clip(n.Versions), n.Current()) { // the current one wins
		files[v.Cid] = v.File
	}
	return gateway.Name{Title: n.Called(), Files: files, Preview: n.Current().Label != "",
		Addresses: append([]string{n.Label, n.IPNS}, n.Hosts...)}, true, nil
}

// Reserves implements gateway.Sites. The subdomains of the sites' domain are reserved, except the
// gateway's own host.
func (p *Sites) Reserves(host string) bool {
	_, domain, _ := strings.Cut(host, ".")
	if domain == "" || domain != p.o.Hosts.Sites {
		return false
	}
	own, err := url.Parse(p.o.Hosts.Gateway)
	return err == nil && host != own.Hostname()
}

// Wrap implements gateway.Sites.
func (p *Sites) Wrap(next http.Handler) http.Handler {
	next = p.o.Domains.Wrap(next)
	if p.o.Certs == nil {
		return next
	}
	return p.o.Certs.Wrap(next)
}
