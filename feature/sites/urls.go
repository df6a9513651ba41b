package sites

import (
	wire "github.com/underlay/underlay/api"
)

// addURLs sets the URLs of a name and of its previews. It then drops the warnings that these URLs
// or the name's settings solve.
func (s *Sites) addURLs(n *wire.Name) {
	if !n.Plain {
		n.URL = s.urlOf(n.Label, n.Current())
	}
	for i, v := range n.Versions {
		n.Versions[i].URL = s.urlOf(v.Label, v)
	}
	n.Warnings = s.relevant(*n)
}

// urlOf returns the URL of a label's own host, or "" if it has none. A single file needs none, so
// it gets one only in the sites' domain.
func (s *Sites) urlOf(label string, shows wire.Version) string {
	if host := s.o.Domains.HostOf(label); host != "" || label == "" || shows.File != "" {
		return s.o.Domains.URL(host)
	}
	return s.o.Domains.SubdomainURL(label)
}

// relevant returns the warnings of a name that apply with its settings and this peer's.
func (s *Sites) relevant(n wire.Name) (warnings []wire.Warning) {
	for _, w := range n.Warnings {
		switch {
		case w.Kind == wire.WarnSPA && n.SPA:
			continue
		case w.Kind == wire.WarnAbsolutePaths && (n.URL != "" || len(n.Hosts) > 0):
			continue
		case w.Kind == wire.WarnAbsolutePaths:
			w.Text += "; set gateway.sites_domain, add a custom domain, or build it with relative paths"
		}
		warnings = append(warnings, w)
	}
	return warnings
}
