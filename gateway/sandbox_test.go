package gateway

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/testkit"
)

const scripted = "<html><script>document.title = localStorage.session</script>"

// startWithPages starts an open gateway with the folders "ours" and "theirs", and returns a
// replacer for the placeholders of its CIDs. The folder "ours" and the file of SINGLE are pinned.
func startWithPages(t *testing.T) (gated, *strings.Replacer) {
	g := startGated(t, gatewayconf.Everything, func(o *Options) {
		for _, name := range []string{"ours", "theirs"} {
			o.Sites.(*rootNames).roots[name] = add(t, o.Node, folder(map[string]string{"owner": name,
				"index.html": scripted, "sub/index.html": scripted, "sniffed": scripted, "a.jpg": scripted,
				"a.svg": "<svg/>", "a.xml": "<a/>", "a.xhtml": "<a/>", "a.rss": "<a/>", "a.js": "a()",
				"a.pdf": "%PDF-", "list/a.txt": "a", "_redirects": "/gone /index.html 404\n"})).RootCid()
		}
	})
	ours, single := g.names.roots["ours"], add(t, g.node, files.NewBytesFile([]byte(scripted)))
	g.pins.set(ours, true)
	g.pins.set(single.RootCid(), true)
	wrongSize := merkledag.NodeWithData(unixfs.FilePBData([]byte(scripted+" "), uint64(len(scripted))))
	testkit.Must(t, g.node.DAG.Add(t.Context(), wrongSize))
	return g, strings.NewReplacer("OURS", ours.String(), "THEIRS", g.names.roots["theirs"].String(),
		"OLD", cid.NewCidV0(ours.Hash()).String(), "SINGLE", single.RootCid().String(),
		"SUB", add(t, g.node, folder(map[string]string{"index.html": scripted})).RootCid().String(),
		"INLINE", inlineCID(t, cid.Raw, []byte(scripted)).String(), "ODD", wrongSize.Cid().String(),
		"AROUND", inlineFolder(t, map[string]cid.Cid{"in": ours}).String())
}

// hasOwnOrigin reports whether a response may run scripts, but not with the origin of its host.
func hasOwnOrigin(got reply) bool {
	policy := got.Header.Get("Content-Security-Policy")
	return strings.HasPrefix(policy, "sandbox allow-scripts ") &&
		!strings.Contains(policy, "allow-same-origin")
}

// NAME.linked is a plain name of the cluster, and NAME.linked.test is a stranger's DNSLink.
func TestWhichPagesKeepTheOrigin(t *testing.T) {
	t.Parallel()
	g, cids := startWithPages(t)
	sandboxed := []string{"/ipfs/THEIRS/", "gw.test/ipfs/THEIRS/", "/ipfs/THEIRS/index.html",
		"/ipfs/THEIRS/sniffed", "/ipfs/THEIRS/a.svg", "/ipfs/THEIRS/a.xml", "/ipfs/THEIRS/a.xhtml",
		"/ipfs/THEIRS/a.rss", "/ipfs/THEIRS/index.html?download=true", "/ipfs/THEIRS/sniffed?format=json",
		"/ipfs/SINGLE", "/ipfs/SINGLE?filename=a.svg", "/ipfs/INLINE", "/ipfs/SUB/", "/ipfs/AROUND/in/",
		"/ipfs/OURS/a.jpg?filename=a.html", "/ipfs/OURS/a.jpg?filename=a", "/ipfs/ODD?filename=a.html",
		"/ipns/ours.linked/a.jpg?filename=a.html", "/ipns/theirs.linked.test/", "/ipns/ours.linked.test/"}
	unchanged := []string{"/ipfs/OURS/", "gw.test/ipfs/OURS/", "/ipfs/OLD/", "/ipfs/OURS/sub/",
		"/ipfs/OURS/a.svg", "/ipfs/OURS/index.html?filename=b.html", "/ipns/theirs/",
		"/ipns/theirs.linked/", "theirs.test/", "theirs.linked.test/", "THEIRS.ipfs.dweb.test/",
		"SINGLE.ipfs.dweb.test/", "/ipfs/THEIRS/a.jpg", "/ipfs/THEIRS/a.js", "/ipfs/THEIRS/a.pdf",
		"/ipfs/THEIRS/list/", "/ipfs/SINGLE?filename=a.txt", "/ipfs/SINGLE?format=raw&filename=a.html"}
	for want, addresses := range map[bool][]string{true: sandboxed, false: unchanged} {
		for _, address := range addresses {
			for _, request := range [][]string{{"GET"}, {"GET"}, {"HEAD"}, {"GET", "Range", "bytes=1-2"},
				{"GET", "Range", "bytes=0-0,2-2"}, {"GET", "Accept-Encoding", "gzip"},
				{"GET", "If-None-Match", "*"}} {
				got := g.get(t, request[0], cids.Replace(address), request[1:]...)
				isCurrent := got.StatusCode == http.StatusNotModified
				if hasOwnOrigin(got) != want || got.StatusCode >= 300 && !isCurrent ||
					isCurrent != (!want && request[len(request)-1] == "*") ||
					want && got.Header.Get("Cache-Control") != "public, max-age=10" ||
					got.Header.Get("Access-Control-Allow-Origin") != "*" {
					t.Errorf("%s %v: want a sandbox: %t, got %s %v", address, request, want, got.Status,
						got.Header)
				}
			}
		}
	}
	// Rules need a host of their own, so a stranger has no page for errors here.
	g.expect(t, cids.Replace("127.0.0.1/ipfs/THEIRS/gone"), "404", "!<script")
}

// A cached page follows its pin, and no validator carries one form over to the other.
func TestSandboxFollowsThePin(t *testing.T) {
	t.Parallel()
	g, cids := startWithPages(t)
	for _, name := range []string{"", "index.html", "sniffed"} {
		address, tag := "/ipfs/THEIRS/"+name, `"none"`
		for _, pinned := range []bool{false, false, true, false} {
			g.pins.set(g.names.roots["theirs"], pinned)
			got := g.get(t, "GET", cids.Replace(address), "If-None-Match", tag)
			if got.StatusCode != http.StatusOK || hasOwnOrigin(got) == pinned {
				t.Errorf("%s, pinned %t, after %s: got %s %v", address, pinned, tag, got.Status, got.Header)
			}
			tag = got.Header.Get("Etag")
		}
	}
	failure := errors.New("no answer")
	behind := &pinList{} // another peer has acknowledged the pin
	behind.catchUp = func() error { behind.set(g.names.roots["pinned"], true); return nil }
	for name, pins := range map[string]*pinList{"behind": behind, "damaged": {damaged: failure},
		"cut off": {catchUp: func() error { return failure }}} {
		other := startGated(t, gatewayconf.Everything, func(o *Options) { o.Pins = pins })
		got := other.get(t, "GET", "/ipfs/"+other.names.roots["pinned"].String()+"/")
		if got.StatusCode != http.StatusOK || hasOwnOrigin(got) != (pins != behind) {
			t.Errorf("a peer that is %s: got %s %v", name, got.Status, got.Header)
		}
	}
}

// The operator's headers neither replace the sandbox nor make a CDN keep it.
func TestSandboxBesideOwnHeaders(t *testing.T) {
	t.Parallel()
	node := newNode(t, false, func(c *config.Config) {
		c.Gateway.HTTPHeaders = map[string][]string{"content-security-policy": {"img-src *"},
			"cdn-cache-control": {"max-age=999"}, "cache-control": {"max-age=999"}}
	})
	page := add(t, node, files.NewBytesFile([]byte(scripted)))
	start(t, Options{Node: node}).expect(t, "127.0.0.1"+page.String(), "Policy: sandbox allow-scripts",
		"Policy: img-src *", "!max-age=999")
}

// The choice of a form costs a cached page no allocation, and other types no lookup.
func TestCostOfTheSandbox(t *testing.T) {
	g, cids := startWithPages(t)
	allocations := func(path string) float64 {
		r := httptest.NewRequest("GET", g.url+cids.Replace(path), nil)
		w := discardWriter{}
		return testing.AllocsPerRun(100, func() {
			clear(w)
			g.active.Load().handler.ServeHTTP(w, r)
		})
	}
	budget := allocations("/ipfs/OURS/a.jpg")
	if lookups := g.pins.lookups.Load(); lookups > 0 {
		t.Errorf("a picture has cost %d lookups", lookups)
	}
	for _, page := range []string{"/ipfs/OURS/index.html", "/ipfs/THEIRS/index.html"} {
		if got := allocations(page); got > budget {
			t.Errorf("%s: %v allocations, and %v for a picture", page, got, budget)
		}
	}
	if lookups := g.pins.lookups.Load(); lookups != 2 {
		t.Errorf("two roots have cost %d lookups", lookups)
	}
}
