package gateway

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"
)

// siteOfShards returns a website with an error page and a directory "large" with "page 0", "page
// 1", ... It also returns the shards of that directory.
func siteOfShards(t *testing.T, node *core.IpfsNode) (site cid.Cid, shards []cid.Cid) {
	t.Helper()
	ctx := t.Context()
	root := add(t, node, files.NewMapDirectory(map[string]files.Node{
		"_redirects": files.NewBytesFile([]byte("/* /404.html 404\n")),
		"404.html":   files.NewBytesFile([]byte("own 404")),
		"page":       files.NewBytesFile([]byte("page")),
	}))
	large, err := uio.NewHAMTDirectory(node.DAG, 0)
	if err != nil {
		t.Fatal(err)
	}
	page, err := node.DAG.Get(ctx, under(t, node, root, "page"))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 2000 { // enough for two levels of shards
		if err := large.AddChild(ctx, fmt.Sprint("page ", i), page); err != nil {
			t.Fatal(err)
		}
	}
	largeNode, err := large.GetNode()
	if err != nil {
		t.Fatal(err)
	}
	for _, link := range largeNode.Links() {
		if link.Cid != page.Cid() {
			shards = append(shards, link.Cid)
		}
	}
	rootNode, err := node.DAG.Get(ctx, root.RootCid())
	if err != nil {
		t.Fatal(err)
	}
	whole := rootNode.Copy().(*merkledag.ProtoNode)
	if err := whole.AddNodeLink("large", largeNode); err != nil {
		t.Fatal(err)
	}
	if err := node.DAG.AddMany(ctx, []ipld.Node{largeNode, whole}); err != nil {
		t.Fatal(err)
	}
	return whole.Cid(), shards
}

// If a path cannot be resolved because a shard of its directory is missing, the website's
// rules do not apply. The error must not be cached, because the path exists.
func TestErrorPageForUnknownPathIsNotCached(t *testing.T) {
	node := newNode(t, false, nil)
	site, shards := siteOfShards(t, node)
	g := start(t, Options{Node: node, CacheBytes: -1})
	host := site.String() + ".ipfs.localhost"
	page := func(p string) reply { return ask(t, "GET", g.url+p, "Host", host) }
	if got := page("/large/page%207"); got.StatusCode != http.StatusOK {
		t.Fatalf("with all shards: %s, %s", got.Status, got.body)
	}
	for _, shard := range shards {
		if err := node.Blockstore.DeleteBlock(t.Context(), shard); err != nil {
			t.Fatal(err)
		}
	}
	if got := page("/large/page%207"); string(got.body) == "own 404" ||
		got.Header.Get("Cache-Control") != "no-store" || got.Header.Get("Etag") != "" {
		t.Errorf("without a shard: %s, %q, %v", got.Status, got.body, got.Header)
	}
	if got := page("/nothing"); string(got.body) != "own 404" ||
		got.Header.Get("Cache-Control") != "public, max-age=29030400, immutable" {
		t.Errorf("missing page: %s, %q, %v", got.Status, got.body, got.Header)
	}
}

// A page may have a parameter named uri, as callbacks of logins do. Only at /ipfs/ and /ipns/ it is
// a target address.
func TestParameterNamedURI(t *testing.T) {
	node := newNode(t, false, nil)
	site := add(t, node, files.NewMapDirectory(map[string]files.Node{
		"login": files.NewMapDirectory(
			map[string]files.Node{"index.html": files.NewBytesFile([]byte("login"))}),
	}))
	g := start(t, Options{Node: node})
	const query = "?uri=https%3A%2F%2Fapp.example%2F&code=4%2F0Ab"
	for _, c := range []struct {
		path, location string
		status         int
	}{
		{site.String() + "/login/" + query, "", http.StatusOK},
		{site.String() + "/login" + query, site.String() + "/login/" + query,
			http.StatusMovedPermanently},
		{"/ipfs/?uri=ipfs%3A%2F%2F" + site.RootCid().String(), site.String(),
			http.StatusMovedPermanently},
		{"/ipfs/" + query, "", http.StatusBadRequest},
	} {
		if got := ask(t, "GET", g.url+c.path); got.StatusCode != c.status ||
			got.Header.Get("Location") != c.location {
			t.Errorf("%s: %s to %q", c.path, got.Status, got.Header.Get("Location"))
		}
	}
}
