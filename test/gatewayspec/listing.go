package gatewayspec

import "strings"

// listingRules are the path gateway's rules for directories.
func (f *Fixture) listingRules() []Rule {
	site, docs := f.site.Cid(), f.docs.Cid()
	return []Rule{
		{"a directory redirects to its path with a slash", get(ipfs(site, "docs")),
			[]expect{status(301), header("Location", ipfs(site, "docs")+"/")}},
		{"the redirect keeps the query", get(ipfs(site, "docs") + "?a=b"),
			[]expect{status(301), header("Location", ipfs(site, "docs")+"/?a=b")}},
		{"a directory with an index page", get(ipfs(site) + "/"), []expect{
			status(200), text(indexPage), header("Content-Type", "text/html"),
			header("Etag", quoted(site.String())), immutable,
		}},
		{"HEAD of an index page", head(ipfs(site) + "/"),
			[]expect{status(200), text(""), header("Content-Type", "text/html")}},
		{"a directory without an index page is listed", get(ipfs(docs) + "/"), []expect{
			status(200), headerHas("Content-Type", "text/html"), contains("a note.txt"),
			contains("pixel.png"), contains(f.child(f.docs, "pixel.png").String()),
			contains("50%2525"), mutable, headerHas("Etag", docs.String()),
			header("X-Ipfs-Roots", docs.String()),
		}},
		{"HEAD of a listing", head(ipfs(docs) + "/"),
			[]expect{status(200), text(""), headerHas("Content-Type", "text/html")}},
		{"a listing of a sharded directory", get(ipfs(site, "sharded") + "/"),
			[]expect{status(200), contains("000.txt"), contains("099.txt")}},
		{"a listing has a link to the parent", get(ipfs(site, "docs") + "/"),
			[]expect{status(200), contains(">..<")}},
		{"a listing of a root has no link to a parent", get(ipfs(docs) + "/"),
			[]expect{status(200), omits(">..<")}},
		{"?go-get serves no package", get(ipfs(docs) + "/?go-get=1"), []expect{status(200)}},
	}
}

// tarRules are the path gateway's rules for TAR archives.
func (f *Fixture) tarRules() []Rule {
	docs := f.docs.Cid().String()
	expected := map[string]string{docs + "/a note.txt": note, docs + "/twin.txt": note,
		docs + "/" + oddName: "odd", docs + "/link": "-> a note.txt"}
	return []Rule{
		{"a directory", get("/ipfs/" + docs + "?format=tar"), []expect{
			status(200), header("Content-Type", "application/x-tar"),
			header("Content-Disposition", `attachment; filename="`+docs+`.tar"; filename*=UTF-8''`+
				docs+".tar"),
			header("Etag", `W/"`+docs+`.x-tar"`), header("X-Content-Type-Options", "nosniff"), immutable,
			archive(expected),
		}},
		{"by Accept", get("/ipfs/" + docs).with("Accept: application/x-tar"), []expect{
			status(200), header("Content-Type", "application/x-tar"),
			headerHas("Content-Location", "format=tar"), archive(expected),
		}},
		{"a file", get(ipfs(f.site.Cid(), "large.bin") + "?format=tar"),
			[]expect{status(200), archive(map[string]string{f.large.Cid().String(): string(f.largeBytes)})}},
		{"filename sets its name", get("/ipfs/" + docs + "?format=tar&filename=x.tar"),
			[]expect{headerHas("Content-Disposition", `filename="x.tar"`)}},
		{"under a name", get("/ipns/" + f.nameSub.String() + "?format=tar"),
			[]expect{status(200), archive(expected), mutable}},
	}
}

// codecRules are the path gateway's rules for data that is not UnixFS.
func (f *Fixture) codecRules() []Rule {
	var rules []Rule
	for _, c := range []struct {
		name, plain, path, accept string
		raw                       []byte
	}{
		{"DAG-CBOR", "cbor", ipfs(f.cbor), "application/vnd.ipld.dag-cbor", f.cborBytes},
		{"DAG-JSON", "json", ipfs(f.json), "application/vnd.ipld.dag-json", f.jsonBytes},
	} {
		id := strings.TrimPrefix(c.path, "/ipfs/")
		rules = append(rules,
			Rule{c.name + " by default", get(c.path), []expect{
				status(200), body(c.raw), header("Content-Type", c.accept),
				header("Etag", quoted(id+".dag-"+c.plain)), header("X-Content-Type-Options", "nosniff"),
				immutable,
			}},
			Rule{c.name + " by format", get(c.path + "?format=dag-" + c.plain),
				[]expect{status(200), body(c.raw), header("Content-Type", c.accept)}},
			Rule{c.name + " by Accept", get(c.path).with("Accept: " + c.accept),
				[]expect{status(200), body(c.raw), headerHas("Content-Location", "format=dag-"+c.plain)}},
			Rule{c.name + " under its plain type", get(c.path + "?format=" + c.plain),
				[]expect{status(200), body(c.raw), header("Content-Type", "application/"+c.plain)}},
			Rule{c.name + " with HEAD", head(c.path),
				[]expect{status(200), text(""), header("Content-Type", c.accept)}},
			Rule{c.name + " as a block", get(c.path + "?format=raw"), []expect{status(200), body(c.raw),
				header("Content-Type", "application/vnd.ipld.raw")}},
			Rule{c.name + " with a range", get(c.path).with("Range: bytes=1-4"),
				[]expect{status(206), body(c.raw[1:5])}},
			Rule{c.name + " for a browser", get(c.path + "/").with("Accept: text/html"),
				[]expect{status(200), headerHas("Content-Type", "text/html"), contains(id), mutable}},
			Rule{c.name + " for a browser redirects to the path with a slash",
				get(c.path).with("Accept: text/html"),
				[]expect{status(301), header("Location", c.path+"/")}},
			Rule{c.name + " as a download", get(c.path + "?download=true").with("Accept: text/html"),
				[]expect{status(200), body(c.raw), headerHas("Content-Disposition", "attachment")}},
			Rule{c.name + ", path through a link", get(c.path + "/doc/docs/a%20note.txt"),
				[]expect{status(200), text(note)}},
			Rule{c.name + ", path to a value", get(c.path + "/text"), []expect{status(501)}},
			Rule{c.name + ", missing link", get(c.path + "/nothing"), []expect{status(404)}},
		)
	}
	return append(rules,
		Rule{"plain JSON", get(ipfs(f.plainJSON)), []expect{status(200), text(plainJSON),
			header("Content-Type", "application/json")}},
		Rule{"plain CBOR", get(ipfs(f.plainCBOR)), []expect{status(200), text("\xa1\x65plain\x64cbor"),
			header("Content-Type", "application/cbor")}},
		Rule{"DAG-CBOR is not converted to DAG-JSON", get(ipfs(f.cbor) + "?format=dag-json"),
			[]expect{status(406)}},
		Rule{"DAG-CBOR is not converted to JSON", get(ipfs(f.cbor)).with("Accept: application/json"),
			[]expect{status(406)}},
		Rule{"DAG-JSON is not converted to DAG-CBOR",
			get(ipfs(f.json)).with("Accept: application/vnd.ipld.dag-cbor"), []expect{status(406)}},
		Rule{"UnixFS is not converted to DAG-JSON", get(ipfs(f.site.Cid()) + "?format=dag-json"),
			[]expect{status(406)}},
		Rule{"format wins over Accept",
			get(ipfs(f.cbor) + "?format=raw").with("Accept: application/vnd.ipld.dag-cbor"),
			[]expect{status(200), header("Content-Type", "application/vnd.ipld.raw")}},
	)
}
