package sites

import (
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
		public.Undo = &api.NameRequest{Over: u.Over, Return: u.Return, Label: u.Label, Title: u.Title,
			Account: u.Account, Hosts: u.Hosts, Gone: u.Gone, Content: u.Content,
			Share: u.Share, Unshare: u.Unshare, SPA: u.SPA}
	}
	return public
}
