package rpc

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs"
	ipld "github.com/ipfs/go-ipld-format"
)

func get(h http.Handler, path string, header http.Header) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
	r.Header = header
	h.ServeHTTP(w, r)
	return w
}

func TestWebUIServesOnlyItsDirectory(t *testing.T) {
	blocks := mdtest.Bserv()
	store := func(node ipld.Node) ipld.Node {
		if err := blocks.AddBlock(t.Context(), node); err != nil {
			t.Fatal(err)
		}
		return node
	}
	file := func(text string) ipld.Node { return store(merkledag.NewRawNode([]byte(text))) }
	folder := func(entries map[string]ipld.Node) ipld.Node {
		dir := unixfs.EmptyDirNode()
		for name, node := range entries {
			if err := dir.AddNodeLink(name, node); err != nil {
				t.Fatal(err)
			}
		}
		return store(dir)
	}
	other := file("<script>").Cid().String()
	h := WebUI(blocks, folder(map[string]ipld.Node{"index.html": file("first page"),
		"static": folder(map[string]ipld.Node{"main.js": file("script")})}).Cid(), "/ui/")

	for path, want := range map[string][2]string{
		"/webui/":               {"first page", "text/html"},
		"/webui/static/main.js": {"script", "javascript"},
	} {
		w := get(h, path, nil)
		if w.Body.String() != want[0] || !strings.Contains(w.Header().Get("Content-Type"), want[1]) {
			t.Errorf("%s: status %d, %v, %s", path, w.Code, w.Header(), w.Body)
		}
		cached := http.Header{"If-None-Match": {w.Header().Get("Etag")}}
		if w := get(h, path, cached); w.Code != http.StatusNotModified {
			t.Errorf("%s again: status %d, want 304", path, w.Code)
		}
	}
	for _, path := range []string{"static", "static/", "none", "index.html/below", other,
		"%2e%2e/" + other, "%2Fipfs%2F" + other} {
		if w := get(h, WebUIPath+path, nil); w.Code != http.StatusNotFound {
			t.Errorf("%s: status %d, want 404", path, w.Code)
		}
	}
}

func TestWebUIRedirectsWithoutItsContent(t *testing.T) {
	w := get(WebUI(mdtest.Bserv(), WebUIRelease(), "/ui/"), WebUIPath, nil)
	if w.Code != http.StatusFound || w.Header().Get("Location") != "/ui/" {
		t.Errorf("status %d, %v", w.Code, w.Header())
	}
}
