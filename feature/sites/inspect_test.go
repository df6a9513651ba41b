package sites_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
)

// folder stores a folder with one entry, and returns its CID.
func (p publisher) folder(name string, entry ipld.Node) string {
	p.t.Helper()
	root := unixfs.EmptyDirNode()
	p.check(root.AddNodeLink(name, entry))
	p.check(p.Node().DAG.AddMany(p.admin, []ipld.Node{root, entry}))
	return root.Cid().String()
}

func file(text string) ipld.Node { return merkledag.NewRawNode([]byte(text)) }

// warnsOf checks the places of a name's warnings.
func (p publisher) warnsOf(n api.Name, want ...string) {
	p.t.Helper()
	var got []string
	for _, w := range n.Warnings {
		got = append(got, fmt.Sprint(w.File, ":", w.Line))
	}
	if !slices.Equal(got, want) {
		p.t.Errorf("the warnings are %v, want them at %q", n.Warnings, want)
	}
}

func TestMistakesInRuleFiles(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	publish := func(name string, entry ipld.Node) api.Name {
		return p.change(p.admin, "site", api.NameRequest{Cid: p.folder(name, entry)})
	}
	p.warnsOf(publish("_redirects", file("/a /b 301\n/alone\n")), "_redirects:2")
	p.warnsOf(publish("_headers", file("/*\n  no colon\n")), "_headers:2")
	p.warnsOf(publish("_headers", unixfs.EmptyDirNode()), "_headers:0", ":0") // also empty
	p.warnsOf(publish("_redirects", file("/a /b 301\n")))
	p.warnsOf(publish("redirects.txt", file("/alone\n")))
	if n := publish("_redirects", file(strings.Repeat("/alone\n", 30))); len(n.Warnings) != 20 {
		t.Errorf("%d warnings, want the first 20", len(n.Warnings))
	}
}

// A name keeps the warnings of its current version. Those of a preview are only in the response.
func TestWarningsFollowTheCurrentVersion(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	wrong := p.folder("_redirects", file("/alone\n"))
	draft := p.folder("_headers", file("/*\n  no colon\n"))
	p.change(p.admin, "site", api.NameRequest{Cid: wrong})
	p.warnsOf(p.change(p.admin, "site", api.NameRequest{Cid: draft, Preview: true}), "_headers:2")
	p.warnsOf(p.change(p.admin, "site", api.NameRequest{Title: "Site"}), "_redirects:1")
	p.warnsOf(p.change(p.admin, "site", api.NameRequest{Cid: p.content("no website")}))
	p.warnsOf(p.change(p.admin, "site", api.NameRequest{Return: api.ReturnPrevious}), "_redirects:1")
	p.publishWithKubo("site", "/ipfs/"+draft)
	p.warnsOf(p.get("site"), "_headers:2")
}
