package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
)

// checkPage checks that a page has some parts, and not those that begin with an exclamation mark.
func checkPage(t *testing.T, what, page string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if part, negated := strings.CutPrefix(part, "!"); strings.Contains(page, part) == negated {
			t.Errorf("%s: the page has %s: %t", what, part, negated)
		}
	}
}

// The page of a name offers the changes that the user may make, and says whom to ask for others.
func TestRightsOnThePageOfAName(t *testing.T) {
	directory := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `[{"id":"user ada"},{"id":"user bob"},{"id":"user cy"},{"id":"cluster"}]`)
	})
	const replace, down, share, undo = `id="replace"`, `id="down"`, `id="colleague"`, `value="undo"`
	for _, c := range []struct {
		user  string
		gone  *api.Takedown
		parts []string
	}{
		{"ada", nil, []string{replace, down, share, undo, `id="spa"`, `!id="limits"`,
			`account</option><option value="user cy">cy</option></select>`,
			`<option value="cluster">cluster</option>`, `!<option value="user ada"`}},
		{"bob", nil, []string{replace, "!" + down, "!" + share, undo, `id="spa"`, `!id="add-domain"`,
			`!id="delete"`, "shared with you", "administrator to rename"}},
		{"bob", &api.Takedown{}, []string{"!" + replace, `!id="up"`, "!" + undo,
			"Ask ada or an administrator to bring"}},
		{"cy", nil, []string{"!" + replace, "!" + share, "!" + undo, `!id="spa"`,
			"Ask ada or an administrator to share"}},
	} {
		f := &fake{api: directory, names: names{
			all: []api.Name{{IPNS: "k", Account: "user ada", Editors: []string{"user bob"}, SPA: true,
				Gone: c.gone, Versions: []api.Version{{Cid: exampleCID}}}},
			changes: []api.NameChange{{IPNS: "k", Account: "user ada",
				Undo: &api.NameRequest{Return: exampleCID}}}}}
		h := as(authz.Owner{Name: "user " + c.user, Confined: true}, newConsole(t, f))
		checkPage(t, c.user, get(h, "/ui/names/k").Body.String(), c.parts...)
	}
}

// A name is called online only if visitors get the website as it was built.
func TestWarningsOnThePageOfAName(t *testing.T) {
	for _, c := range []struct {
		warning api.Warning
		parts   []string
	}{
		{api.Warning{Kind: api.WarnAbsolutePaths, File: "index.html", Text: "set a domain"},
			[]string{"!>online<", "may stay blank", "index.html: set a domain"}},
		{api.Warning{Kind: api.WarnEmpty, Text: "the folder is empty"},
			[]string{"!>online<", "<li>The folder is empty.</li>"}},
		{api.Warning{File: "_headers", Line: 2, Text: hostile},
			[]string{"!>online<", "_headers, line 2: ", "!<img src=x"}},
		{api.Warning{Kind: api.WarnSPA}, []string{">online<", `value="spa-on"`, "!has errors"}},
	} {
		f := &fake{names: names{all: []api.Name{{IPNS: "k", Warnings: []api.Warning{c.warning},
			Versions: []api.Version{{Path: "/ipns/other"}}}}}}
		checkPage(t, c.warning.Kind, get(newConsole(t, f), "/ui/names/k").Body.String(), c.parts...)
	}
}

func TestAuditLogNamesPeople(t *testing.T) {
	f := &fake{audit: []api.AuditEntry{{Account: "user team", Credential: "user anna"},
		{Account: "user bob", Credential: "token 5f0c"}, {Account: "user cy", Credential: "user cy"},
		{Credential: "settings"}}}
	checkPage(t, "audit", get(newConsole(t, f), "/ui/admin/audit").Body.String(),
		">anna (team)</bdi></small>", ">bob</bdi>, with token 5f0c", ">cy</bdi></small>",
		">settings (cluster)<")
}
