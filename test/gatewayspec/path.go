package gatewayspec

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// ipfs returns the path of a CID, or of an entry below it.
func ipfs(c fmt.Stringer, below ...string) string {
	return "/ipfs/" + c.String() + strings.Join(append([]string{""}, below...), "/")
}

func quoted(text string) string { return `"` + text + `"` }

// pathRules are the path gateway's rules for files, redirects, errors and CORS.
func (f *Fixture) pathRules() []Rule {
	site, docs := f.site.Cid(), f.docs.Cid()
	noteCID := f.child(f.docs, "a note.txt")
	return []Rule{
		{"a file is sent with its type", get(ipfs(docs, "a%20note.txt")), []expect{
			status(200), text(note), headerHas("Content-Type", "text/plain"),
			header("Content-Length", fmt.Sprint(len(note))),
		}},
		{"the content decides the type of a file without an extension", get(ipfs(docs, "page")),
			[]expect{status(200), header("Content-Type", "text/html")}},
		{"a page outside a pinned folder has an origin of its own", get(ipfs(docs, "page")),
			[]expect{headerHas("Content-Security-Policy", "sandbox allow-scripts"), mutable}},
		{"HEAD has the same headers", head(ipfs(docs, "a%20note.txt")), []expect{
			status(200), text(""), headerHas("Content-Type", "text/plain"),
			header("Content-Length", fmt.Sprint(len(note))),
			header("Etag", quoted(noteCID.String())), immutable,
		}},
		{"the Etag is the CID", get(ipfs(docs, "a%20note.txt")),
			[]expect{header("Etag", quoted(noteCID.String()))}},
		{"content under a CID is cached forever", get(ipfs(docs, "a%20note.txt")),
			[]expect{immutable, header("Last-Modified", "")}},
		{"X-Ipfs-Path is the path", get(ipfs(site, "docs/a%20note.txt")),
			[]expect{header("X-Ipfs-Path", ipfs(site, "docs/a note.txt"))}},
		{"X-Ipfs-Roots are the CIDs along the path", get(ipfs(site, "docs/a%20note.txt")), []expect{
			header("X-Ipfs-Roots",
				strings.Join([]string{site.String(), docs.String(), noteCID.String()}, ",")),
		}},
		{"a file of several blocks is one body", get(ipfs(site, "large.bin")),
			[]expect{status(200), body(f.largeBytes)}},
		{"a name may have any character", get(ipfs(docs, oddPath)), []expect{status(200), text("odd")}},
		{"a symbolic link is not followed", get(ipfs(docs, "link")),
			[]expect{status(200), text("a note.txt"), header("Content-Type", "inode/symlink")}},
		{"a file in a sharded directory", get(ipfs(site, "sharded/042.txt")),
			[]expect{status(200), text("file 42")}},
		{"filename sets the name of the download", get(ipfs(noteCID) + "?filename=t%C3%A9st.txt"),
			[]expect{
				status(200),
				header("Content-Disposition", `inline; filename="t_st.txt"; filename*=UTF-8''t%C3%A9st.txt`),
			}},
		{"download=true with a filename", get(ipfs(noteCID) + "?filename=x.txt&download=true"),
			[]expect{headerHas("Content-Disposition", "attachment; ")}},
		{"download=true alone", get(ipfs(noteCID) + "?download=true"),
			[]expect{header("Content-Disposition", "attachment"), text(note)}},
		{"a missing link", get(ipfs(site, "nothing")), []expect{status(404), mutable}},
		{"a link below a file", get(ipfs(noteCID, "nothing")), []expect{status(404), mutable}},
		{"no CID", get("/ipfs/nothing"), []expect{status(400), mutable}},
		{"an empty path", get("/ipfs/"), []expect{status(400)}},
		{"a repeated namespace redirects to the right path", get("/ipfs" + ipfs(docs)),
			[]expect{status(301), header("Location", ipfs(docs))}},
		{"an ipfs:// address redirects to its path",
			get("/ipfs/?uri=ipfs%3A%2F%2F" + site.String() + "%2Fdocs"), []expect{
				status(301), header("Location", ipfs(site, "docs")),
			}},
		{"the redirect of an ipfs:// address keeps the query",
			get("/ipfs/?uri=ipfs%3A%2F%2F" + site.String() + "%3Fa%3D%252F%26b%3Dc%20d"), []expect{
				status(301), header("Location", ipfs(site)+"/?a=%2F&b=c%20d"),
			}},
		{"the redirect of a directory keeps the query",
			get(ipfs(site, "docs") + "?code=4%2F0Ab&back=%2Fa%20b%23c&"),
			[]expect{
				status(301), header("Location", ipfs(site, "docs")+"/?code=4%2F0Ab&back=%2Fa%20b%23c&"),
			}},
		{"the redirect of a repeated namespace keeps the query", get("/ipfs" + ipfs(docs) + "?b=%2F&a=1"),
			[]expect{status(301), header("Location", ipfs(docs)+"?b=%2F&a=1")}},
		{"POST is refused", request{method: http.MethodPost, host: PathHost, path: ipfs(site)},
			[]expect{status(405), header("Allow", "GET, HEAD, OPTIONS")}},
		{"pages of other origins may read the answer",
			get(ipfs(noteCID)).with("Origin: https://other.example"),
			[]expect{
				header("Access-Control-Allow-Origin", "*"), headerHas("Access-Control-Expose-Headers",
					"X-Ipfs-Path"),
				headerHas("Access-Control-Expose-Headers", "X-Ipfs-Roots"),
				headerHas("Access-Control-Expose-Headers", "Content-Range"),
			}},
		{"preflight requests of other origins", request{method: http.MethodOptions, host: PathHost,
			path: ipfs(noteCID)}, []expect{
			status(200), header("Access-Control-Allow-Origin", "*"),
			headerHas("Access-Control-Allow-Methods", "GET"),
			headerHas("Access-Control-Allow-Headers", "Range"),
		}},
		{"only-if-cached, present", get(ipfs(noteCID)).with("Cache-Control: only-if-cached"),
			[]expect{status(200), text(note)}},
		{"only-if-cached, absent", get(ipfs(f.missing)).with("Cache-Control: only-if-cached"),
			[]expect{status(412)}},
		{"only-if-cached after another directive",
			get(ipfs(f.missing)).with("Cache-Control: max-stale=60, " +
				"only-if-cached"), []expect{status(412)}},
		{"only-if-cached with HEAD", head(ipfs(f.missing)).with("Cache-Control: only-if-cached"),
			[]expect{status(412)}},
	}
}

// conditionRules are HTTP's rules for conditional requests.
func (f *Fixture) conditionRules() []Rule {
	site, docs := f.site.Cid(), f.docs.Cid()
	noteCID := f.child(f.docs, "a note.txt")
	etag := quoted(noteCID.String())
	path := ipfs(docs, "a%20note.txt")
	return []Rule{
		{"a file", get(path), []expect{notModifiedAgain}},
		{"a file with HEAD", head(path), []expect{notModifiedAgain}},
		{"a directory with an index page", get(ipfs(site) + "/"),
			[]expect{status(200), notModifiedAgain}},
		{"a listing", get(ipfs(docs) + "/"), []expect{status(200), notModifiedAgain}},
		{"a block", get(path + "?format=raw"), []expect{status(200), notModifiedAgain}},
		{"a CAR", get(path + "?format=car"), []expect{status(200), notModifiedAgain}},
		{"a TAR", get(path + "?format=tar"), []expect{status(200), notModifiedAgain}},
		{"DAG-CBOR", get(ipfs(f.cbor)), []expect{status(200), notModifiedAgain}},
		{"a file under a name", get("/ipns/" + f.name.String() + "/docs/a%20note.txt"),
			[]expect{status(200), notModifiedAgain}},
		{"304 repeats the Etag", get(path).with("If-None-Match: " + etag),
			[]expect{status(304), header("Etag", etag)}},
		{"the Etag of another format does not match",
			get(path).with(`If-None-Match: "` + noteCID.String() + `.raw"`), []expect{status(200)}},
		{"If-Match with this Etag", get(path).with("If-Match: " + etag), []expect{status(200)}},
		{"If-Match with another Etag", get(path).with(`If-Match: "other"`), []expect{status(412)}},
	}
}

// child returns the CID of an entry of a directory.
func (f *Fixture) child(dir ipld.Node, name string) cid.Cid {
	for _, l := range dir.Links() {
		if l.Name == name {
			return l.Cid
		}
	}
	panic("gatewayspec: no link " + name) // a mistake in a rule
}
