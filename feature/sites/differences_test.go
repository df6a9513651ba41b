package sites_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
)

// tree stores a folder. Its description has words such as "docs/a.txt=text".
func (p publisher) tree(description string) ipld.Node {
	files := make(siteFiles)
	for word := range strings.FieldsSeq(description) {
		path, text, _ := strings.Cut(word, "=")
		files[path] = text
	}
	return p.site(files)
}

func TestHistoryNamesTheFile(t *testing.T) {
	t.Parallel()
	o := startOffice(t)
	const before = "a=1 docs/b=2 docs/c=3"
	many := ""
	for i := range 101 {
		many += fmt.Sprintf(" new%d=1", i)
	}
	for after, want := range map[string]string{
		"a=1 docs/b=9 docs/c=3":         "replaced docs/b in",
		"a=1 docs/b=2 docs/c=3 d=4":     "added d to",
		"a=1 docs/b=2 docs/c=3 d/e=4":   "added d to",
		"a=1 docs/b=2 docs/c=3 d=1 e=5": "added d and 1 more to",
		"a=1 docs/b=2":                  "removed docs/c from",
		"a=1 docs/b=2 docs/z=3":         "renamed docs/c to docs/z in",
		"a=1 api/b=2 api/c=3":           "renamed docs to api in",
		"docs/a=1 docs/b=2 docs/c=3":    "moved a to docs/a in",
		"a/x=1 docs/b=2 docs/c=3":       "replaced a in",
		"z=9 docs/b=2 docs/c=3":         "changed a and 1 more in",
		before + many:                   "replaced",
	} {
		for _, version := range []string{before, after} {
			o.change(o.admin, "shop", api.NameRequest{Cid: o.tree(version).Cid().String()})
		}
		o.says("shop", "the operator "+want+" shop")
	}
	for _, c := range []struct{ file, want string }{{"may.pdf", "replaced"},
		{"may.pdf", "replaced may.pdf in"}, {"june.pdf", "replaced may.pdf with june.pdf in"}} {
		o.change(o.admin, "shop", api.NameRequest{Cid: o.content(c.want), File: c.file})
		o.says("shop", "the operator "+c.want+" shop")
	}
}

func TestHistoryNamesThePerson(t *testing.T) {
	t.Parallel()
	o := startOffice(t)
	o.change(o.user("anna", `,"for":"team"`), "shop", api.NameRequest{Cid: o.content("first")})
	o.says("shop", "anna (team) published shop")
	var session struct{ Token string }
	o.check(json.Unmarshal(o.send(o.guard.Feature().Handler, "anna", "POST /token", ""), &session))
	ben := o.colleague("ben", "")
	o.change(o.as(session.Token), "shop", api.NameRequest{Share: "ben"})
	o.says("shop", "anna (team) added ben as an editor of shop")
	o.manage("PUT /access/accounts/ben", `{"name":"benjamin"}`)
	for who, ctx := range map[string]context.Context{
		"benjamin":            ben,
		"deploy (team)":       o.as(o.token("deploy", `"publish:shop"`, `,"for":"team"`).Token),
		"pages":               o.as(o.token("pages", `"publish:shop"`, "").Token),
		"boss":                o.as(o.token("boss", `"admin"`, "").Token),
		"cron (the operator)": o.as(o.token("cron", `"admin"`, `,"for":"cluster"`).Token),
		"the operator":        o.as(adminToken),
		"the cluster":         authz.WithActor(o.admin, authz.ByCluster),
	} {
		v := o.change(ctx, "shop", api.NameRequest{Cid: o.content(who)}).Current()
		o.says("shop", who+" replaced shop")
		if got := api.AccountNames(o.guard.AccountName).Author(v.By, v.Person); got != who {
			t.Errorf("the version of %s is by %s", who, got)
		}
	}
}

// All ways to make kept content current keep its date and its author.
func TestRestoredVersionKeepsItsAuthor(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	first, second, third := p.content("first"), p.content("second"), p.content("third")
	uploads := make(map[string]api.Version)
	for _, r := range []api.NameRequest{{Cid: first}, {Cid: second}, {Cid: third, Preview: true}} {
		uploads[r.Cid] = p.change(p.alice, "site", r).Versions[0]
	}
	byRequest := func(r api.NameRequest) func() { return func() { p.change(p.admin, "site", r) } }
	for i, restore := range []func(){
		byRequest(api.NameRequest{Return: api.ReturnPrevious}),
		byRequest(api.NameRequest{Return: second}), byRequest(api.NameRequest{Cid: first}),
		byRequest(api.NameRequest{Return: third}),
		func() { p.publishWithKubo("site", "/ipfs/"+second) },
	} {
		began := p.history("site", 1)[0].At
		restore()
		v := p.get("site").Current()
		if !v.At.Equal(uploads[v.Cid].At) || v.By != "alice" || v.MadeCurrent.By != "" ||
			v.MadeCurrent.At.Before(began) {
			t.Errorf("way %d: %+v, uploaded as %+v", i, v, uploads[v.Cid])
		}
	}
}
