package sites_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/unixfs"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/gateway/website"
	"github.com/underlay/underlay/internal/httperr"
)

// siteFiles has the text of files, by path. A path that ends with a slash is an empty folder.
type siteFiles map[string]string

// site stores a folder.
func (p publisher) site(files siteFiles) ipld.Node {
	root := unixfs.EmptyDirNode()
	below := make(map[string]siteFiles)
	for path, text := range files {
		name, rest, nested := strings.Cut(path, "/")
		if nested && below[name] == nil {
			below[name] = siteFiles{}
		}
		if nested {
			below[name][rest] = text
		} else if name != "" {
			p.check(p.Node().DAG.Add(p.admin, file(text)))
			p.check(root.AddNodeLink(name, file(text)))
		}
	}
	for name, files := range below {
		p.check(root.AddNodeLink(name, p.site(files)))
	}
	p.check(p.Node().DAG.Add(p.admin, root))
	return root
}

// kindsOf returns the kinds of warnings. Those that break a website end with "!".
func kindsOf(warnings []api.Warning) string {
	var kinds []string
	for _, w := range warnings {
		if w.Breaks {
			w.Kind += "!"
		}
		kinds = append(kinds, w.Kind)
	}
	return strings.Join(kinds, " ")
}

const appPage = `<title>App</title><script type="module" src="/app.js"></script><div id="app">`

func TestCheckOfContent(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	for name, c := range map[string]struct {
		files   siteFiles
		request api.NameRequest
		want    string
	}{
		"a page":        {files: siteFiles{"index.html": "<h1>Hello</h1>"}},
		"no files":      {files: siteFiles{}, want: "empty!"},
		"empty folders": {files: siteFiles{"assets/": ""}, want: "empty!"},
		"an empty preview": {files: siteFiles{}, request: api.NameRequest{Preview: true},
			want: "empty"},
		"rules in a folder": {files: siteFiles{"_headers/a": "b"}, want: "unreadable_rules!"},
		"too many rules": {files: siteFiles{"_redirects": strings.Repeat("#", website.MaxSize+1)},
			want: "unreadable_rules!"},
		"a password": {files: siteFiles{"_headers": "/*\n  Basic-Auth: a:b"}, want: "unprotected!"},
		"a preview with a password": {files: siteFiles{"_headers": "/*\n  Basic-Auth: a:b"},
			request: api.NameRequest{Preview: true}, want: "unprotected!"},
		"a role": {files: siteFiles{"_redirects": "/staff/* 200! Language=fr Role=staff"},
			want: "unprotected!"},
		"a role after many mistakes": {want: strings.Repeat(" ", 19) + "unprotected!",
			files: siteFiles{"_redirects": strings.Repeat("wrong\n", 30) + "/staff/* 200! Role=staff"}},
		"paths of a gateway": {files: siteFiles{"index.html": `<img src="/ipns/site/a.png">`},
			want: "gateway_paths"},
		"a placeholder host": {files: siteFiles{"css/a.css": "", "index.html": `<img ` +
			`src="http://example.org/no.png"><link rel=stylesheet href="https://example.org/css/a.css">`},
			want: "placeholder_host"},
		"a development server": {want: "placeholder_host",
			files: siteFiles{"a.png": "", "index.html": `<img src="//localhost:1313/a.png?v=1">`}},
		"files that it lacks": {files: siteFiles{"css/a.css": "",
			"index.html": `<img src="http://example.org/css"><img src="http://example.org/css/b.css">`}},
		"links to a placeholder": {files: siteFiles{"index.xml": "", "index.html": `<link ` +
			`rel=alternate href="http://example.org/index.xml"><a href="http://example.org/index.xml">`}},
		"an app": {files: siteFiles{"index.html": appPage}, want: "spa"},
		"an app with some rules": {files: siteFiles{"index.html": appPage, "_redirects": "/a /b"},
			want: "spa"},
		"a marked app": {files: siteFiles{"index.html": appPage},
			request: api.NameRequest{SPA: new(true)}},
		"an app with a catch-all rule": {
			files: siteFiles{"index.html": appPage, "_redirects": "/* /index.html 200"}},
		"a fallback page":     {files: siteFiles{"index.html": "Hi", "200.html": appPage}, want: "spa"},
		"an app with pages":   {files: siteFiles{"index.html": appPage, "a/index.html": appPage}},
		"a script with prose": {files: siteFiles{"index.html": appPage + strings.Repeat("word ", 30)}},
	} {
		c.request.Cid = p.site(c.files).Cid().String()
		got, err := p.sites.Check(p.admin, "site", c.request)
		if err != nil || kindsOf(got) != c.want {
			t.Errorf("%s: %v, %v; want %q", name, got, err, c.want)
		}
	}
	if names, err := p.sites.List(p.admin); err != nil || len(names) > 0 {
		t.Errorf("the checks have made the names %v, %v", names, err)
	}
}

func TestCheckOfAReplacement(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	site := func(title string, paths ...string) siteFiles {
		files := siteFiles{"index.html": "<title>" + title + "</title>", "theme.css": "a"}
		for _, path := range paths {
			files[path] = title
		}
		return files
	}
	shop := site("The Shop", "cart/index.html", "terms.html")
	for name, c := range map[string]struct {
		was, is  siteFiles
		projects [2]string
		want     string
	}{
		"a new version":       {was: shop, is: site("The Shop", "cart/index.html", "new.html")},
		"a new title":         {was: shop, is: site("Store", "cart/index.html", "terms.html")},
		"new pages":           {was: shop, is: site("My shop", "basket.html")},
		"new hashes":          {was: site("App 1", "1.js", "1.css"), is: site("App 2", "2.js", "2.css")},
		"a redesign":          {shop, site("Store", "a.html"), [2]string{"shop", "shop"}, ""},
		"another directory":   {shop, site("The Shop", "terms.html"), [2]string{"shop", "work"}, ""},
		"the same content":    {shop, shop, [2]string{"shop", "work"}, ""},
		"other shared files":  {was: siteFiles{"may.pdf": "a"}, is: siteFiles{"june.pdf": "b"}},
		"another website":     {was: shop, is: site("Blog", "post.html"), want: "other_project!"},
		"one unknown project": {shop, site("Blog", "post.html"), [2]string{"shop", ""}, "other_project!"},
		"another app": {was: site("Shop", "1.js", "1.css"), is: site("Blog", "2.js", "2.css"),
			want: "other_project!"},
		"the same template": {site("Vite", "1.js", "1.css"), site("Vite", "2.js", "2.css"),
			[2]string{"shop", "blog"}, "other_project!"},
		"only a home page": {siteFiles{"index.html": "shop"}, siteFiles{"index.html": "blog"},
			[2]string{"shop", "blog"}, "other_project!"},
		"the sources": {shop, siteFiles{"dist/index.html": "a"}, [2]string{"shop", "shop"},
			"no_home_page!"},
		"nothing": {was: shop, is: siteFiles{}, want: "empty!"},
	} {
		p.change(p.admin, "site", api.NameRequest{Cid: p.content(name)})
		p.change(p.admin, "site",
			api.NameRequest{Cid: p.site(c.was).Cid().String(), Project: c.projects[0]})
		got, err := p.sites.Check(p.admin, "site",
			api.NameRequest{Cid: p.site(c.is).Cid().String(), Project: c.projects[1]})
		if err != nil || kindsOf(got) != c.want {
			t.Errorf("%s: %v, %v; want %q", name, got, err, c.want)
		}
	}
}

// A check compares with the current version, so it needs the right to replace that.
func TestCheckRefusesLikeAChange(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	content := p.content("first")
	p.change(p.alice, "site", api.NameRequest{Cid: content})
	for _, c := range []struct {
		who     authz.Owner
		request api.NameRequest
		want    []int
	}{
		{authz.OwnerOf(p.bob), api.NameRequest{Cid: content},
			[]int{http.StatusForbidden, http.StatusConflict}},
		{authz.OwnerOf(p.alice), api.NameRequest{Title: "Site"}, []int{http.StatusBadRequest}},
		{authz.OwnerOf(p.alice), api.NameRequest{Cid: content, Over: api.OverNothing},
			[]int{http.StatusConflict}},
	} {
		_, err := p.sites.Check(authz.WithOwner(t.Context(), c.who), "site", c.request)
		if !slices.Contains(c.want, httperr.Status(err)) {
			t.Errorf("%s, %+v: %v, want status %v", c.who.Name, c.request, err, c.want)
		}
	}
}

func TestTheSettingEndsTheSuggestion(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	app := p.site(siteFiles{"index.html": appPage}).Cid().String()
	for _, c := range []struct {
		request api.NameRequest
		want    string
	}{
		{api.NameRequest{Cid: app}, "spa"},
		{api.NameRequest{SPA: new(true)}, ""},
		{api.NameRequest{SPA: new(false)}, "spa"},
	} {
		if got := p.change(p.admin, "site", c.request).Warnings; kindsOf(got) != c.want {
			t.Errorf("%+v: %v, want %q", c.request, got, c.want)
		}
	}
}
