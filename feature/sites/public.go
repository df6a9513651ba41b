package sites

import (
	"fmt"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/shared/keys"
)

// This file converts stored records to the types of the API.

// publicName returns a name with its URLs, which depend on this peer's settings.
func (s *Sites) publicName(n keys.Site) api.Name {
	public := api.Name{
		Label: n.Label, Title: n.Title, IPNS: n.IPNS, Account: n.Account, Plain: n.Plain,
		Gateway: s.o.Domains.Gateway(), Hosts: n.Hosts, Former: n.Former,
		Keep: n.Keep, KeepFor: n.KeepFor, SPA: n.SPA,
	}
	for _, v := range n.Versions {
		public.Versions = append(public.Versions, publicVersion(v))
	}
	if n.Gone != nil {
		public.Gone = &api.Takedown{At: n.Gone.At, By: n.Gone.By}
	}
	public.Warnings = publicWarnings(n.Warnings)
	s.addURLs(&public)
	return public
}

// publicVersion returns a version with the date and the author of its upload.
func publicVersion(v keys.SiteVersion) api.Version {
	upload := v.Upload()
	public := api.Version{Cid: v.Cid, Path: v.Path, File: v.File, Project: v.Project,
		At: upload.At, By: upload.By, Person: upload.Person,
		Preview: v.Preview, Label: v.Label, Undone: v.Undone, Denied: v.Denied}
	if v.Restored {
		public.MadeCurrent = api.Stamp{At: v.At, By: v.By, Person: v.Person}
	}
	return public
}

// publicChange returns an entry of the history.
func publicChange(e historyEntry) api.NameChange {
	public := api.NameChange{At: e.At, By: e.By, Did: e.Did, Title: e.Title, IPNS: e.IPNS,
		Account: e.Account, Cid: e.Cid, Was: e.Was, Credential: e.Credential,
		Person: e.Person, Editor: e.Editor, Files: (*api.FileChange)(e.Files)}
	if u := e.Undo; u != nil {
		public.Undo = &api.NameRequest{Over: u.IfCurrent, Return: u.Return, Label: u.Label,
			Title: u.Title, Account: u.Account, Hosts: u.Hosts, Gone: u.Gone, Content: u.Content,
			Share: u.Share, Unshare: u.Unshare, SPA: u.SPA}
	}
	return public
}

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
