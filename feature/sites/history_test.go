package sites_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/parse"
)

// shown describes a name as its visitors and its owner see it, apart from earlier versions.
func (p publisher) shown(address string) string {
	p.t.Helper()
	n := p.get(address)
	return fmt.Sprintf("%s %q of %q at %v: %s, gone %v, denied %v, SPA %v, editors %q", n.Label,
		n.Title, n.Account, n.Hosts, n.Current().Target(), n.Gone != nil, n.Current().Denied, n.SPA,
		n.Editors)
}

func (p publisher) history(address string, limit int) []api.NameChange {
	p.t.Helper()
	changes, err := p.sites.History(p.admin, address, limit)
	p.check(err)
	return changes
}

// Each change has one entry in the history. Its undo restores the name, or it has none.
func TestEachChangeAndItsUndo(t *testing.T) {
	t.Parallel()
	shared := startPublisher(t)
	type request = api.NameRequest
	second, third := shared.content("second"), shared.content("third")
	down, up := request{Gone: new(true)}, request{Gone: new(false)}
	deny := request{Gone: new(true), Content: true}
	preview, oneDomain := request{Cid: third, Preview: true}, request{Hosts: &[]string{"b.test"}}
	share := request{Share: "alice"}
	const undone, final = false, true
	for name, c := range map[string]struct {
		requests []request // after the first version
		did      string    // of the last request
		final    bool
	}{
		"a new version":     {[]request{{Cid: second}}, api.DidReplace, undone},
		"the only version":  {[]request{{Keep: new(1)}, {Cid: second}}, api.DidReplace, final},
		"a rollback":        {[]request{{Cid: second}, {Return: "previous"}}, api.DidReturn, undone},
		"a preview":         {[]request{preview}, api.DidPreview, final},
		"it goes live":      {[]request{preview, {Return: third}}, api.DidReplace, undone},
		"a new label":       {[]request{{Label: "renamed"}}, api.DidRename, undone},
		"a first title":     {[]request{{Title: "Prices"}}, api.DidRename, undone},
		"a first domain":    {[]request{{Hosts: &[]string{"a.test"}}}, api.DidSet, undone},
		"no more domains":   {[]request{oneDomain, {Hosts: &[]string{}}}, api.DidSet, undone},
		"fewer versions":    {[]request{{Keep: new(2)}}, api.DidSet, final},
		"a shorter time":    {[]request{{KeepFor: new("1d")}}, api.DidSet, final},
		"a new owner":       {[]request{{Account: "alice"}}, api.DidHandOver, undone},
		"a new editor":      {[]request{share}, api.DidShare, undone},
		"no more editors":   {[]request{share, {Unshare: "alice"}}, api.DidUnshare, undone},
		"an editor owns it": {[]request{share, {Account: "alice"}}, api.DidHandOver, undone},
		"an app":            {[]request{{SPA: new(true)}}, api.DidSet, undone},
		"an app's version":  {[]request{{Cid: second, SPA: new(true)}}, api.DidReplace, undone},
		"a takedown":        {[]request{down}, api.DidTakeDown, undone},
		"a denial":          {[]request{deny}, api.DidTakeDown, undone},
		"a later denial":    {[]request{down, deny}, api.DidTakeDown, final},
		"bringing it back":  {[]request{deny, up}, api.DidRestore, undone},
		"a denial ends":     {[]request{deny, {Cid: second, Force: true}, up}, api.DidRestore, final},
	} {
		t.Run(name, func(t *testing.T) {
			shared.in(t).checkUndo(name, c.requests, c.did, c.final)
		})
	}
}

// checkUndo makes changes to a new name. It checks the entry of the last one, and its undo.
func (p publisher) checkUndo(name string, requests []api.NameRequest, did string, final bool) {
	id := p.change(p.admin, parse.Label(name), api.NameRequest{Cid: p.content(name)}).IPNS
	var was string
	for _, r := range requests {
		was = p.shown(id)
		p.change(p.admin, id, r)
	}
	changes := p.history(id, 100)
	last := changes[0]
	if len(changes) != len(requests)+1 || last.Did != did || (last.Undo == nil) != final {
		p.t.Fatalf("%d entries, and the last is %q with the undo %+v", len(changes), last.Did, last.Undo)
	}
	if final {
		return
	}
	p.change(p.admin, id, *last.Undo)
	if is := p.shown(id); is != was {
		p.t.Errorf("the undo has left\n%s, want\n%s", is, was)
	}
}

// An undo does not replace a version that somebody has published since.
func TestLateUndo(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	for _, text := range []string{"first", "second"} {
		p.change(p.admin, "site", api.NameRequest{Cid: p.content(text)})
	}
	p.publishWithKubo("site", "/ipns/elsewhere.test")
	p.change(p.admin, "site", api.NameRequest{Cid: p.content("last")})
	for _, earlier := range p.history("site", 4)[1:] {
		p.refuses(p.admin, 409, "site", *earlier.Undo)
	}
	p.leads(p.content("last"), "site")
}

// publishWithKubo is "ipfs name publish" with the key of a name.
func (p publisher) publishWithKubo(label, to string) {
	p.t.Helper()
	key, err := p.SharedKeys().ByName(p.admin, label)
	p.check(err)
	p.check(p.Node().Namesys.Publish(p.admin, key.Private, p.path(to)))
}

// A folder and a path below it are different versions.
func TestUndoOfAPathBelowTheVersion(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	root := p.content("root")
	p.change(p.admin, "site", api.NameRequest{Cid: root})
	p.publishWithKubo("site", "/ipfs/"+root+"/leaf")
	p.undo(" replaced site")
	p.leads(root, "site")
}

func TestHistoryOfOneNameAndOfAll(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	content := api.NameRequest{Cid: p.content("first")}
	p.change(p.alice, "site", content)
	p.change(p.bob, "blog", content)
	p.change(p.alice, "site", content) // changes nothing
	p.change(p.admin, "site", api.NameRequest{Title: "Shop"})
	p.check(p.sites.Remove(p.bob, "blog"))
	expect := func(address string, limit int, want ...string) {
		t.Helper()
		var got []string
		for _, c := range p.history(address, limit) {
			got = append(got, c.By+" "+c.Did+" "+c.Title)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the history of %q is %q, want %q", address, got, want)
		}
	}
	expect("", 9, "bob removed blog", " renamed Shop", "bob published blog", "alice published site")
	expect("", 1, "bob removed blog")
	expect("site", 9, " renamed Shop", "alice published site")
	expect("site", 1, " renamed Shop")
}
