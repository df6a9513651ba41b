package accounts

import (
	"slices"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/access"
)

// Colleagues read the address of a person who signs in through a provider, never the subject.
func TestDirectoryNamesAPerson(t *testing.T) {
	p, r := newIDP(t), newRigs(t, 1, nil)[0]
	r.token("", `"admin"`)
	p.Claims = map[string]any{"sub": "4f2a", "groups": "staff", "email": "anna@example.org"}
	r.useProvider(p, "groups", map[string]access.Scopes{"staff": access.Read})
	session, _ := r.logIn()
	var all []api.AccountName
	r.decode(r.browse("GET", "/access/directory", session).Body.String(), &all)
	if !slices.Contains(all, api.AccountName{ID: "oidc 4f2a", Name: "anna@example.org"}) {
		t.Errorf("the directory is %+v", all)
	}
}
