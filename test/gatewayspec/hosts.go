package gatewayspec

import (
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// nameRules are the path gateway's rules for IPNS names and DNSLinks, whose content can change.
func (f *Fixture) nameRules() []Rule {
	name, site := f.name.String(), f.site.Cid()
	id := f.name.Peer()
	return []Rule{
		{"a file under a key", get("/ipns/" + name + "/docs/a%20note.txt"), []expect{
			status(200), text(note), header("X-Ipfs-Path", "/ipns/"+name+"/docs/a note.txt"),
			headerHas("X-Ipfs-Roots", site.String()),
			header("Etag", quoted(f.child(f.docs, "a note.txt").String())), mutable,
			headerHas("Cache-Control", "public, max-age="),
		}},
		{"an index page under a key", get("/ipns/" + name + "/"), []expect{status(200), text(indexPage),
			mutable}},
		{"a record without the old signature", get("/ipns/" + f.nameV2.String() + "/index.html"),
			[]expect{status(200), text(indexPage)}},
		{"a record with a path", get("/ipns/" + f.nameSub.String() + "/a%20note.txt"),
			[]expect{status(200), text(note)}},
		{"a listing under a key", get("/ipns/" + f.nameSub.String() + "/"),
			[]expect{status(200), contains("a note.txt"), mutable}},
		{"a block under a key", get("/ipns/" + name + "?format=raw"),
			[]expect{status(200), body(f.site.RawData()), mutable}},
		{"a key in an old form redirects to the new one", get("/ipns/" + id.String() + "/docs"),
			[]expect{status(302), header("Location", "/ipns/"+name+"/docs")}},
		{"a DNSLink", get("/ipns/" + siteName + "/docs/a%20note.txt"), []expect{status(200), text(note),
			mutable}},
		{"a DNSLink with a path", get("/ipns/" + subPathName + "/a%20note.txt"),
			[]expect{status(200), text(note)}},
		{"a DNSLink to a key", get("/ipns/" + ipnsName + "/docs/a%20note.txt"),
			[]expect{status(200), text(note)}},
		{"a missing link", get("/ipns/" + name + "/nothing"), []expect{status(404)}},
		{"an ipns:// address redirects to its path", get("/ipns/?uri=ipns%3A%2F%2F" + siteName),
			[]expect{status(301), header("Location", "/ipns/"+siteName)}},
	}
}

// subdomainRules are the subdomain gateway's rules. Each root has its own origin.
func (f *Fixture) subdomainRules() []Rule {
	site, docs, name := f.site.Cid().String(), f.docs.Cid().String(), f.name.String()
	noteCID := f.child(f.docs, "a note.txt")
	own := func(root, namespace string) string { return root + "." + namespace + "." + SubdomainHost }
	inlined := strings.NewReplacer("-", "--", ".", "-").Replace
	to := func(host, path string) expect { return header("Location", "http://"+host+path) }
	old := cid.NewCidV0(f.docs.Cid().Hash())
	ask := func(p string) request { return get(p).on(SubdomainHost) }
	return []Rule{
		{"a path redirects to the host of its root", ask("/ipfs/" + site + "/docs/"),
			[]expect{status(301), to(own(site, "ipfs"), "/docs/")}},
		{"the redirect keeps the query", ask("/ipfs/" + site + "/docs/?a=b"),
			[]expect{status(301), to(own(site, "ipfs"), "/docs/?a=b")}},
		{"the redirect keeps escaped characters", ask("/ipfs/" + docs + "/" + oddPath),
			[]expect{status(301), to(own(docs, "ipfs"), "/50%2525+%C3%BC=%3F.txt")}},
		{"a CID of version 0 redirects to version 1", ask("/ipfs/" + old.String()),
			[]expect{status(301), to(own(docs, "ipfs"), "/")}},
		{"the redirect keeps the port", get("/ipfs/" + site).on(SubdomainHost + ":8080"),
			[]expect{status(301), to(own(site, "ipfs")+":8080", "/")}},
		{"a host in capitals", get("/ipfs/" + site).on(strings.ToUpper(SubdomainHost)),
			[]expect{status(301), to(own(site, "ipfs"), "/")}},
		{"no CID", ask("/ipfs/nothing"), []expect{status(400)}},
		{"an ipfs:// address redirects to its path", ask("/ipfs/?uri=ipfs%3A%2F%2F" + site),
			[]expect{status(301), header("Location", "/ipfs/"+site)}},
		{"content", get("/docs/a%20note.txt").on(own(site, "ipfs")), []expect{
			status(200), text(note), header("X-Ipfs-Path", "/ipfs/"+site+"/docs/a note.txt"),
			header("Etag", quoted(noteCID.String())), immutable,
		}},
		{"content, the host with a port", get("/docs/a%20note.txt").on(own(site, "ipfs") + ":8080"),
			[]expect{status(200), text(note)}},
		{"HEAD of content", head("/docs/a%20note.txt").on(own(site, "ipfs")),
			[]expect{status(200), text(""), header("Etag", quoted(noteCID.String()))}},
		{"an index page", get("/").on(own(site, "ipfs")), []expect{status(200), text(indexPage)}},
		{"a file named ipfs", get("/ipfs").on(own(site, "ipfs")),
			[]expect{status(200), text("a file that is called ipfs")}},
		{"no other CIDs under this host", get("/ipfs/" + docs).on(own(site, "ipfs")),
			[]expect{status(404)}},
		{"a listing links within the host", get("/docs/").on(own(site, "ipfs")),
			[]expect{status(200), contains(`href="/docs/a%20note.txt"`), omits(`href="/ipfs/` + site)}},
		{"a directory redirects to its path with a slash", get("/docs").on(own(site, "ipfs")),
			[]expect{status(301), header("Location", "/docs/")}},
		{"other forms", get("/docs?format=raw").on(own(site, "ipfs")),
			[]expect{status(200), body(f.docs.RawData())}},
		{"ranges", get("/large.bin").on(own(site, "ipfs")).with("Range: bytes=1-3"),
			[]expect{status(206), body(f.largeBytes[1:4])}},
		{"a key redirects to its host", ask("/ipns/" + name + "/docs/"),
			[]expect{status(301), to(own(name, "ipns"), "/docs/")}},
		{"a key in an old form redirects to its host", ask("/ipns/" + f.name.Peer().String()),
			[]expect{status(301), to(own(name, "ipns"), "/")}},
		{"content under a key", get("/docs/a%20note.txt").on(own(name, "ipns")),
			[]expect{status(200), text(note), mutable}},
		{"a key with another codec redirects to the right one",
			get("/").on(own(f.nameWithOtherCodec(), "ipns")),
			[]expect{status(301), to(own(name, "ipns"), "/")}},
		{"a DNSLink redirects to a host with one label for it",
			ask("/ipns/" + subPathName + "/a%20note.txt"),
			[]expect{status(301), to(own(inlined(subPathName), "ipns"), "/a%20note.txt")}},
		{"content under a DNSLink in one label",
			get("/a%20note.txt").on(own(inlined(subPathName), "ipns")), []expect{status(200), text(note)}},
		{"content under a DNSLink in several", get("/a%20note.txt").on(own(subPathName, "ipns")),
			[]expect{status(200), text(note)}},
		{"a subdomain of an unknown host", get("/").on(site + ".ipfs.elsewhere.example"),
			[]expect{omits("front page")}},
	}
}

// dnslinkRules are the DNSLink gateway's rules, for websites under their own names.
func (f *Fixture) dnslinkRules() []Rule {
	return []Rule{
		{"a website's page", get("/").on(siteName), []expect{status(200), text(indexPage),
			header("X-Ipfs-Path", "/ipns/"+siteName+"/"), mutable}},
		{"with a port", get("/").on(siteName + ":8080"), []expect{status(200), text(indexPage)}},
		{"in capitals, with a dot at the end", get("/").on(strings.ToUpper(siteName) + "."),
			[]expect{status(200), text(indexPage)}},
		{"a file of it", get("/docs/a%20note.txt").on(siteName), []expect{status(200), text(note)}},
		{"a file named ipfs", get("/ipfs").on(siteName),
			[]expect{status(200), text("a file that is called ipfs")}},
		{"a directory redirects to its path with a slash", get("/docs").on(siteName),
			[]expect{status(301), header("Location", "/docs/")}},
		{"a listing links within the website", get("/docs/").on(siteName),
			[]expect{status(200), contains(`href="/docs/a%20note.txt"`), contains(">..<")}},
		{"the listing of the root has no link to a parent", get("/").on(subPathName),
			[]expect{status(200), contains("a note.txt"), omits(">..<")}},
		{"a DNSLink to a key", get("/docs/a%20note.txt").on(ipnsName),
			[]expect{status(200), text(note)}},
		{"a missing file", get("/nothing").on(siteName), []expect{status(404)}},
		{"a conditional request", get("/").on(siteName), []expect{notModifiedAgain}},
		{"a range", get("/large.bin").on(siteName).with("Range: bytes=1-3"),
			[]expect{status(206), body(f.largeBytes[1:4])}},
	}
}

// redirectRules are the rules for _redirects files, which apply to websites with their own origin.
func (f *Fixture) redirectRules() []Rule {
	var rules []Rule
	for what, host := range map[string]string{"": f.redirects.Cid().String() + ".ipfs." +
		SubdomainHost, ", by DNSLink": redirectName} {
		at := func(p string) request { return get(p).on(host) }
		rules = append(rules,
			Rule{"301 is the default" + what, at("/old"),
				[]expect{status(301), header("Location", "/new.html")}},
			Rule{"another status" + what, at("/found"),
				[]expect{status(302), header("Location", "/new.html")}},
			Rule{"placeholders" + what, at("/posts/2026/title"),
				[]expect{status(301), header("Location", "/articles/2026-title.html")}},
			Rule{"the rest of a path" + what, at("/splat/a/b.html"),
				[]expect{status(302), header("Location", "/to/a/b.html")}},
			Rule{"the rest of a path with special characters" + what,
				at("/splat/100%25/a%20b%23c%3F%3Asplat.pdf"), []expect{
					status(302), header("Location", "/to/100%25/a%20b%23c%3F%3Asplat.pdf"),
				}},
			Rule{"the rest of a path, and a query" + what, at("/splat/100%25?code=4%2F0&back=%2Fa%20b"),
				[]expect{
					status(302), header("Location", "/to/100%25?code=4%2F0&back=%2Fa%20b"),
				}},
			Rule{"placeholders with special characters" + what, at("/posts/%25/%C3%BC%20%23"),
				[]expect{status(301), header("Location", "/articles/%25-%C3%BC%20%23.html")}},
			Rule{"the rest of a path in a query" + what, at("/query/a%26b/c"),
				[]expect{status(302), header("Location", "/search?q=a%26b/c")}},
			Rule{"another website" + what, at("/away"),
				[]expect{status(302), header("Location", "https://other.example/x")}},
			Rule{"a page under another path" + what, at("/page"), []expect{status(200), text("new")}},
			Rule{"a custom 404" + what, at("/missing/x"), []expect{status(404), text("own 404"),
				header("Etag", quoted(f.child(f.redirects, "404.html").String()))}},
			Rule{"a custom 410" + what, at("/gone/x"), []expect{status(410), text("own 410"),
				header("Etag", quoted(f.child(f.redirects, "410.html").String()))}},
			Rule{"a custom 451" + what, at("/refused/x"), []expect{status(451), text("own 451"),
				header("Etag", quoted(f.child(f.redirects, "451.html").String()))}},
			Rule{"an existing file wins" + what, at("/new.html"), []expect{status(200), text("new")}},
			Rule{"a path without a rule" + what, at("/other"), []expect{status(404)}},
			Rule{"HEAD" + what, head("/old").on(host),
				[]expect{status(301), header("Location", "/new.html")}},
		)
	}
	for _, missing := range []string{"/missing/x", "/gone/x", "/refused/x"} {
		rules = append(rules,
			Rule{missing + " of an immutable website is cached forever",
				get(missing).on(f.redirects.Cid().String() + ".ipfs." + SubdomainHost), []expect{immutable}},
			Rule{missing + " of a website with a name is not", get(missing).on(redirectName),
				[]expect{mutable}},
		)
	}
	spa := f.spa.Cid().String() + ".ipfs." + SubdomainHost
	broken := f.broken.Cid().String() + ".ipfs." + SubdomainHost
	return append(rules,
		Rule{"one page for all paths", get("/any/path").on(spa), []expect{status(200), text(indexPage),
			header("Content-Type", "text/html")}},
		Rule{"one page for all paths, conditional request", get("/any/path").on(spa),
			[]expect{notModifiedAgain}},
		Rule{"one page for all paths except existing files", get("/app.js").on(spa),
			[]expect{status(200), text("app")}},
		Rule{"an invalid _redirects file is reported", get("/nothing").on(broken),
			[]expect{status(500), contains("_redirects")}},
		Rule{"an invalid _redirects file leaves existing files readable", get("/file.txt").on(broken),
			[]expect{status(200), text("text")}},
		Rule{"a path gateway ignores _redirects", get(ipfs(f.redirects.Cid(), "old")),
			[]expect{status(404)}},
	)
}

// nameWithOtherCodec returns the key as a CID with the codec of directories.
func (f *Fixture) nameWithOtherCodec() string {
	other := cid.NewCidV1(cid.DagProtobuf, peer.ToCid(f.name.Peer()).Hash())
	return other.String()
}
