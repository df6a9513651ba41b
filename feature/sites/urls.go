package sites

import (
	"fmt"
	"slices"

	"github.com/underlay/underlay/api"
)

// addURLs sets the URLs of a name and of its previews. It then drops the warnings that these URLs
// or the name's settings solve.
func (s *Sites) addURLs(n *api.Name) {
	forPath := slices.ContainsFunc(n.Warnings, func(w api.Warning) bool {
		return w.Kind == api.WarnGatewayPaths
	})
	if !n.Plain {
		n.URL, n.LocalURL = s.urlsOf(n.Label, forPath || n.Current().File != "")
	}
	for i, v := range n.Versions {
		n.Versions[i].URL, n.Versions[i].LocalURL = s.urlsOf(v.Label, forPath || v.File != "")
	}
	n.Warnings = s.relevantWarnings(*n)
}

// urlsOf returns the URL of a label's own host, which is public, local or absent. Some content is
// fine below the gateway's path: a single file, or a website that was built for that path. It gets
// its own host only in the sites' domain.
func (s *Sites) urlsOf(label string, fineBelowPath bool) (public, local string) {
	if host := s.o.Domains.HostOf(label); host != "" || label == "" || fineBelowPath {
		return s.o.Domains.URL(host), ""
	}
	return s.o.Domains.SubdomainURL(label)
}

// relevantWarnings returns the warnings of a name that apply with its settings and this peer's.
func (s *Sites) relevantWarnings(n api.Name) (warnings []api.Warning) {
	hasURL := n.URL != "" || n.LocalURL != ""
	hasHost := hasURL || len(n.Hosts) > 0
	for _, w := range n.Warnings {
		switch {
		case w.Kind == api.WarnSPA && n.SPA:
			continue
		case w.Kind == api.WarnGatewayPaths && !hasHost:
			continue
		case w.Kind == api.WarnAbsolutePaths && (hasURL || w.File == errorFile):
			continue // the error page only decides whether browsers are sent to the website's host
		case w.Kind == api.WarnAbsolutePaths && hasHost: // the address is still the gateway's path
			w.Text += fmt.Sprintf("; open it at %s, once \"underlay names check %s\" finds its DNS "+
				"records", n.Hosts[0], n.Label)
		case w.Kind == api.WarnAbsolutePaths:
			w.Text += "; set gateway.sites_domain, add a custom domain, or build it with relative paths"
		}
		warnings = append(warnings, w)
	}
	return warnings
}
