package sites

import (
	wire "github.com/underlay/underlay/api"
)

// addURLs sets the URLs of a name and of its previews.
func (s *Sites) addURLs(n *wire.Name) {
	if !n.Plain {
		n.URL = s.urlOf(n.Label)
	}
	for i, v := range n.Versions {
		n.Versions[i].URL = s.urlOf(v.Label)
	}
}

// urlOf returns the URL of a label's own host, or "" if labels have none.
func (s *Sites) urlOf(label string) string { return s.o.Domains.URL(s.o.Domains.HostOf(label)) }
