package sites

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/peer/shared/keys"
)

// At implements gateway.Sites.
func (s *Sites) At(ctx context.Context, address string) (gateway.Name, bool, error) {
	n, ok, err := s.o.IPNS.SiteAt(ctx, address)
	if err != nil || !ok {
		return gateway.Name{}, false, err
	}
	files := make(map[string]string)
	for _, v := range append(slices.Clip(n.Versions), n.Current()) { // the current version wins
		files[v.Cid] = v.File
	}
	return gateway.Name{Title: n.DisplayName(), Files: files, Preview: n.Current().Label != "",
		Addresses: append([]string{n.Label, n.IPNS}, n.Hosts...), SPA: n.SPA || n.Current().SPA,
		History: earlierVersions(n)}, true, nil
}

// earlierVersions returns the versions that were replaced since the latest takedown, if they are
// whole folders and not denied.
func earlierVersions(n keys.Site) (all []gateway.PastVersion) {
	var replaced time.Time // zero for the current version
	for _, v := range n.Versions {
		if v.Preview {
			continue
		}
		if replaced.After(n.ReinstatedAt) && !v.Denied && v.Path == "" && v.File == "" {
			all = append(all, gateway.PastVersion{Cid: v.Cid, Replaced: replaced})
		}
		replaced = v.At
	}
	return all
}

// CatchUp implements gateway.Sites.
func (s *Sites) CatchUp(ctx context.Context) { s.o.State.Lease().Await(ctx) }

// Revision implements gateway.Sites.
func (s *Sites) Revision() (revision uint64, usable bool) { return s.o.State.Lease().Revision() }

// IsDirect implements gateway.Sites.
func (s *Sites) IsDirect(ctx context.Context, address string) bool {
	return s.o.IPNS.IsDirect(ctx, address)
}

// Reserves implements gateway.Sites. The subdomains of the sites' domain are reserved, except the
// gateway's own host.
func (s *Sites) Reserves(host string) bool {
	_, domain, _ := strings.Cut(host, ".")
	if domain == "" || domain != s.o.Hosts.Sites {
		return false
	}
	own, err := url.Parse(s.o.Hosts.Gateway)
	return err == nil && !strings.EqualFold(host, own.Hostname())
}

// Wrap implements gateway.Sites.
func (s *Sites) Wrap(next http.Handler) http.Handler {
	next = s.o.Domains.Wrap(next)
	if s.o.Certs == nil {
		return next
	}
	return s.o.Certs.Wrap(next)
}
