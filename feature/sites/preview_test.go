package sites_test

import (
	"net/http"
	"testing"

	"github.com/underlay/underlay/api"
)

// A preview may repeat the settings of a live name, but changes none. It can be an app by itself.
func TestPreviewChangesNothingElse(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	draft := p.content("draft")
	p.change(p.admin, "site", api.NameRequest{Cid: p.content("live"), Title: "Site"})
	for _, r := range []api.NameRequest{{SPA: new(true)}, {Title: "Other"}, {Label: "other"},
		{Keep: new(1)}, {Hosts: &[]string{}}, {Gone: new(true)}} {
		r.Cid, r.Preview = draft, true
		p.refuses(p.admin, http.StatusBadRequest, "site", r)
	}
	p.change(p.admin, "site",
		api.NameRequest{Cid: draft, Preview: true, Title: "Site", SPA: new(false)})

	n := p.change(p.admin, "site", api.NameRequest{Cid: draft, Preview: true, PreviewSPA: true})
	for address, want := range map[string]bool{"site": false, n.Versions[0].Label: true} {
		if shown, _, err := p.sites.At(p.admin, address); err != nil || shown.SPA != want {
			t.Errorf("%s is a single-page app: %t, %v", address, shown.SPA, err)
		}
	}
	if !p.change(p.admin, "site", api.NameRequest{Return: draft}).SPA {
		t.Error("the preview has gone live, and is no single-page app any more")
	}
}
