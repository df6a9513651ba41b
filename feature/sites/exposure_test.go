package sites_test

import (
	"net/http"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
)

// No way of adding a version ends a takedown, or exposes protected files, unless it is forced.
func TestVersionsExposeNothingUnasked(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	first, second := p.content("first"), p.content("second")
	protected := p.site(siteFiles{"_headers": "/*\n  Basic-Auth: a:b"}).Cid().String()
	for name, c := range map[string]struct {
		earlier, shown string
		down           bool
	}{"down": {first, "", true}, "protected": {protected, second, false}} {
		p.change(p.admin, name, api.NameRequest{Cid: c.earlier, Force: true})
		p.change(p.admin, name, api.NameRequest{Cid: second, Gone: &c.down})
		for _, r := range []api.NameRequest{{Cid: c.earlier}, {Return: api.ReturnPrevious}} {
			if _, err := p.sites.Change(p.admin, name, r); httperr.CodeOf(err) != api.CodeNeedsForce {
				t.Errorf("%s %+v: %v, want a refusal", name, r, err)
			}
		}
		key, err := p.SharedKeys().ByName(p.admin, name)
		p.check(err)
		err = p.Node().Namesys.Publish(p.admin, key.Private, p.path("/ipfs/"+c.earlier))
		if httperr.Status(err) != http.StatusConflict {
			t.Errorf("ipfs name publish of %s: %v, want a refusal", name, err)
		}
		p.leads(c.shown, name)
		p.change(p.admin, name, api.NameRequest{Return: api.ReturnPrevious, Force: true})
		p.leads(c.earlier, name)
	}
	p.refuses(p.admin, http.StatusConflict, "down", api.NameRequest{Cid: protected, Preview: true})
}
