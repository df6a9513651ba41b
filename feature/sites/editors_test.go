package sites_test

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// Each kind of caller tries each kind of change on a shared name.
func TestWhoMayChangeASharedName(t *testing.T) {
	t.Parallel()
	o := startOffice(t)
	type request = api.NameRequest
	anna, ben := o.colleague("anna", `,"max_pins":9`), o.colleague("ben", `,"max_pins":1`)
	callers := []context.Context{ben, o.colleague("build", `,"for":"ben"`),
		o.as(o.token("deploy", `"publish:shop"`, "").Token), o.colleague("carl", "")}
	first, second := o.content("first"), o.content("second")
	o.change(anna, "shop", request{Cid: first, Share: "ben"})
	const ok, no = 0, 403
	for _, c := range []struct {
		request request
		want    [4]int // the editor, another of its tokens, a publish token, a stranger
	}{
		{request{Cid: second}, [4]int{ok, ok, ok, no}},
		{request{Cid: o.content("third"), Preview: true}, [4]int{ok, ok, ok, no}},
		{request{Return: first}, [4]int{ok, ok, ok, no}},
		{request{Cid: second, SPA: new(true)}, [4]int{ok, ok, ok, no}},
		{request{SPA: new(false)}, [4]int{ok, ok, no, no}},
	} {
		for i, caller := range callers {
			if _, err := o.sites.Change(caller, "shop", c.request); httperr.Status(err) != c.want[i] ||
				err != nil && c.want[i] == ok {
				t.Errorf("caller %d, %+v: %v, want %d", i, c.request, err, c.want[i])
			}
		}
	}
	for _, r := range []request{{Label: "mine"}, {Title: "Mine"}, {Account: "ben"}, {Share: "carl"},
		{Unshare: "ben"}, {Hosts: &[]string{"a.test"}}, {Keep: new(1)}, {KeepFor: new("1d")},
		{Copies: &api.CopyRange{}}, {Gone: new(true)}, {Cid: first, Keep: new(1)}} {
		for _, caller := range callers {
			o.refuses(caller, no, "shop", r)
		}
	}
	o.counts(authz.OwnerOf(anna).Name, 3)
	o.counts(authz.OwnerOf(ben).Name, 0)

	key, err := o.SharedKeys().ByName(o.admin, "shop")
	o.check(err)
	keys, _, err := o.Keys(ben, false)
	o.check(err)
	for what, err := range map[string]error{"names rm": o.sites.Remove(ben, "shop"),
		"key rm":       keys.Delete("shop"),
		"name publish": o.Node().Namesys.Publish(ben, key.Private, o.path("/ipfs/"+first))} {
		if httperr.Status(err) != no {
			t.Errorf("an editor's %s: %v", what, err)
		}
	}
	for _, r := range []request{{Share: "anna"}, {Share: "cluster"}, {Share: "nobody"},
		{Share: "user ghost"}, {Unshare: "carl"}, {Share: "carl", Unshare: "ben"}} {
		o.refuses(anna, 400, "shop", r)
	}
	_, err = o.sites.Change(callers[3], "shop", request{Cid: first})
	if err == nil || !strings.Contains(err.Error(), "ask anna to share it") {
		t.Errorf("a stranger reads: %v", err)
	}
}

// share is a name that its owner has shared with one editor.
type share struct {
	office
	label, editor string // editor is also the name of its only credential
	owner, edits  context.Context
	token         api.Grant // of the editor, unless that is a user
}

func (s *share) do(r api.NameRequest) { s.change(s.admin, s.label, r) }

func (s *share) restoreAfter(change func()) {
	backup := peertest.Backup(s.t, s.Peer)
	backup.Only.Name = s.label
	change()
	_, err := s.Restore(s.admin, backup)
	s.check(err)
}

// shareEvent is something that can happen to a share.
type shareEvent struct {
	name   string
	user   bool // the editor is a user, not a token
	stays  bool // the credential in edits is an editor afterwards
	happen func(*share)
}

func shareEvents() []shareEvent {
	type request = api.NameRequest
	const user, token, stays, ends = true, false, true, false
	remove := func(s *share) { s.manage("DELETE /access/users/"+s.editor, "") }
	give := func(s *share, from, to string) {
		s.manage("POST /access/accounts/"+from+"/give", `{"to":"`+to+`"}`)
	}
	return []shareEvent{
		{"unshare", token, ends, func(s *share) { s.do(request{Unshare: s.editor}) }},
		{"rename", token, stays, func(s *share) { s.do(request{Label: "renamed"}) }},
		{"hand-over", token, stays, func(s *share) { s.do(request{Account: "heir"}) }},
		{"through-the-editor", token, ends, func(s *share) {
			s.do(request{Account: s.editor})
			s.do(request{Account: "heir"})
		}},
		{"owner-gives-all", token, stays, func(s *share) { give(s, "owner-"+s.label, "heir") }},
		{"editor-gives-all", token, ends, func(s *share) {
			s.edits = s.colleague("successor", "")
			give(s, s.editor, "successor")
		}},
		{"published-anew", token, ends, func(s *share) {
			s.check(s.sites.Remove(s.owner, s.label))
			s.do(request{Cid: s.content("anew")})
		}},
		{"renamed-account", token, stays, func(s *share) {
			s.manage("PUT /access/accounts/"+s.editor, `{"name":"married"}`)
		}},
		{"namesake", token, ends, func(s *share) {
			s.manage("PUT /access/accounts/"+s.editor, `{"name":"former"}`)
			s.edits = s.colleague(s.editor, "")
		}},
		{"renewed-token", token, stays, func(s *share) {
			s.manage("DELETE /access/tokens/"+s.token.ID, "")
			s.edits = s.colleague(s.editor, "")
		}},
		{"new-user", user, ends, func(s *share) { remove(s); s.edits = s.user(s.editor, "") }},
		{"new-user-for-it", user, stays, func(s *share) {
			remove(s)
			s.edits = s.user(s.editor, `,"for":"`+s.editor+`"`)
		}},
		{"restored", token, stays, func(s *share) {
			s.restoreAfter(func() { s.check(s.sites.Remove(s.owner, s.label)) })
		}},
		{"unshared-and-restored", token, ends, func(s *share) {
			s.restoreAfter(func() { s.do(request{Unshare: s.editor}) })
		}},
	}
}

func TestWhatEndsAShare(t *testing.T) {
	t.Parallel()
	o := startOffice(t)
	o.colleague("heir", "")
	for _, event := range shareEvents() {
		t.Run(event.name, func(t *testing.T) {
			s := &share{office: office{o.in(t), o.guard}, label: event.name, editor: "e-" + event.name}
			s.owner = s.colleague("owner-"+s.label, "")
			if event.user {
				s.edits = s.user(s.editor, "")
			} else {
				s.token = s.office.token(s.editor, `"add","pin"`, "")
				s.edits = s.as(s.token.Token)
			}
			s.change(s.owner, s.label, api.NameRequest{Cid: s.content(s.label), Share: s.editor})
			event.happen(s)
			_, err := s.sites.Change(s.edits, s.label, api.NameRequest{Cid: s.content("next")})
			listed := slices.Contains(s.get(s.label).Editors, authz.OwnerOf(s.edits).Name)
			if (err == nil) != event.stays || listed != event.stays || err != nil &&
				httperr.Status(err) != 403 {
				t.Errorf("a publish returns %v, and the account is listed: %t", err, listed)
			}
		})
	}
}

// A new version would bring a name back, so an editor cannot publish one.
func TestEditorOfANameThatIsDown(t *testing.T) {
	t.Parallel()
	o := startOffice(t)
	ben, first := o.colleague("ben", ""), o.content("first")
	o.change(o.admin, "shop", api.NameRequest{Cid: first, Share: "ben", Gone: new(true)})
	for _, r := range []api.NameRequest{{Cid: o.content("2")}, {Return: first}, {Gone: new(false)}} {
		o.refuses(ben, 403, "shop", r)
	}
	o.leads("", "shop")
}

// Tenants share nothing, and learn nothing about other accounts.
func TestTenantsShareNothing(t *testing.T) {
	t.Parallel()
	o := startOffice(t)
	anna, ben := o.token("anna", `"add","pin"`, "").Token, o.token("ben", `"add","pin"`, "").Token
	directory := func() (names []string) {
		var all []api.AccountName
		body := o.send(o.guard.Feature().Handler, anna, "GET /access/directory", "")
		o.check(json.Unmarshal(body, &all))
		for _, a := range all {
			names = append(names, a.Name)
		}
		return names
	}
	o.change(o.as(anna), "shop", api.NameRequest{Cid: o.content("first"), Share: "ben"})
	before := directory()
	o.manage("PUT /access/tenants", `{"on":true}`)
	if got := strings.Join(append(before, directory()...), " "); got != "anna ben cluster anna" {
		t.Errorf("the directory, before and after: %s", got)
	}
	for _, r := range []api.NameRequest{{Share: "ben"}, {Share: "nobody"}, {Unshare: "nobody"}} {
		o.refuses(o.as(anna), 403, "shop", r)
	}
	o.refuses(o.admin, 409, "shop", api.NameRequest{Share: "ben"})
	o.refuses(o.as(ben), 404, "shop", api.NameRequest{SPA: new(true)})
	if n, err := o.sites.Get(o.as(anna), "shop"); err != nil || len(n.Editors) > 0 {
		t.Errorf("a tenant sees the editors %q, %v", n.Editors, err)
	}
	o.manage("PUT /access/tenants", `{"on":false}`)
	o.change(o.as(ben), "shop", api.NameRequest{SPA: new(true)})
}

// A plain name has no settings, so it becomes an ordinary one.
func TestSettingsOfAPlainName(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	keys, _, err := p.Keys(p.alice, false)
	p.check(err)
	settings := map[string]api.NameRequest{"app": {SPA: new(true)}, "ours": {Share: "bob"}}
	for label, r := range settings {
		key := testkit.Key(t)
		p.check(keys.Put(label, key))
		p.check(p.Node().Namesys.Publish(p.alice, key, p.path("/ipfs/"+p.content(label))))
		p.change(p.alice, label, r)
		if n := p.get(label); n.Plain || !n.SPA && len(n.Editors) == 0 {
			t.Errorf("%s is %+v", label, n)
		}
	}
}
