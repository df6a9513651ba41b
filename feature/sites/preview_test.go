package sites_test

import (
	"net/http"
	"testing"

	"github.com/underlay/underlay/api"
)

// A preview may repeat the settings of a live name, but changes none.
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
}
