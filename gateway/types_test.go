package gateway

import (
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/test/testkit"
)

// The type of a file follows from its name, or else from its first bytes, on every machine and for
// every kind of request.
func TestTypesOfFiles(t *testing.T) {
	node := newNode(t, false, nil)
	page := []byte("<!doctype html><title>app</title>")
	picture := append([]byte("\x89PNG\r\n\x1a\n"), testkit.Noise(0, 600_000)...)
	root := add(t, node, files.NewMapDirectory(map[string]files.Node{
		"_redirects": files.NewBytesFile([]byte("/* /index.html 200\n")),
		"index.html": files.NewBytesFile(page),
		"a.webm":     files.NewBytesFile([]byte("x")),
		"part.ts":    files.NewBytesFile([]byte("x")),
		"B.GLB":      files.NewBytesFile([]byte("x")),
		"picture":    files.NewBytesFile(picture),
		"page.c":     files.NewBytesFile(page), // only some machines know this type
		"link.png":   files.NewLinkFile("picture", nil),
		"dir": files.NewMapDirectory(
			map[string]files.Node{"index.html": files.NewBytesFile(page)}),
		"list.png": files.NewMapDirectory(map[string]files.Node{"a": files.NewBytesFile(page)}),
	}))
	host := root.RootCid().String() + ".ipfs.localhost"
	bare := "/ipfs/" + under(t, node, root, "picture").String()
	for name, g := range map[string]*running{"memory": start(t, Options{Node: node}),
		"no memory": start(t, Options{Node: node, CacheBytes: -1})} {
		for _, c := range []struct{ path, host, want string }{
			{"/users/42", host, "text/html"},
			{"/company/open.ai", host, "text/html"},
			{"/photo/cat.png", host, "text/html"},
			{"/a.webm", host, "video/webm"},
			{root.String() + "/a.webm", "", "video/webm"},
			{root.String() + "/part.ts", "", "video/mp2t"},
			{root.String() + "/B.GLB", "", "model/gltf-binary"},
			{root.String() + "/page.c", "", "text/html"},
			{root.String() + "/page.c?filename=a.epub", "", "application/epub+zip"},
			{root.String() + "/link.png", "", "inode/symlink"},
			{root.String() + "/dir/", "", "text/html"},
			{root.String() + "/list.png/", "", "text/html"},
			{root.String() + "/a.webm?format=raw", "", "application/vnd.ipld.raw"},
			{bare, "", "image/png"},
		} {
			if c.host == "" {
				c.host = g.Addr().String()
			}
			for how, header := range map[string][]string{"GET": nil, "HEAD": nil,
				"range": {"Range", "bytes=1-"}, "condition": {"If-None-Match", `"x"`}} {
				method := "GET"
				if how == "HEAD" {
					method = how
				}
				got := ask(t, method, g.url+c.path, append(header, "Host", c.host)...)
				if kind, _, _ := strings.Cut(got.Header.Get("Content-Type"), ";"); kind != c.want &&
					got.StatusCode != 416 {
					t.Errorf("%s, %s %s: %s %q, want %q", name, how, c.path, got.Status, kind, c.want)
				}
			}
		}
		if got := ask(t, "GET", g.url+bare, "Range", "bytes=300000-300009"); got.StatusCode != 206 ||
			got.Header.Get("Content-Type") != "image/png" {
			t.Errorf("%s, in the middle: %s %q", name, got.Status, got.Header)
		}
	}
}

// If the first bytes are missing, the rest is served nevertheless. The generic type must not be
// cached.
func TestTypeOfFileWithoutBeginning(t *testing.T) {
	t.Parallel()
	node := newNode(t, true, nil)
	root := add(t, node, files.NewBytesFile(testkit.Noise(0, 600_000)))
	file, err := node.DAG.Get(t.Context(), root.RootCid())
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Blockstore.DeleteBlock(t.Context(), file.Links()[0].Cid); err != nil {
		t.Fatal(err)
	}
	g := start(t, Options{Node: node, Limits: Limits{RetrievalTimeout: 20 * time.Second}})
	for range 2 {
		got := ask(t, "GET", g.url+root.String(), "Range", "bytes=300000-300009")
		if got.StatusCode != 206 || got.Header.Get("Content-Type") != "application/octet-stream" ||
			got.Header.Get("Cache-Control") != "no-cache" {
			t.Errorf("%s %v", got.Status, got.Header)
		}
	}
}

// A header can only contain a path in visible ASCII.
func TestPathInTheHeader(t *testing.T) {
	node := newNode(t, false, nil)
	root := add(t, node, files.NewMapDirectory(map[string]files.Node{"a #": files.NewBytesFile(nil),
		"ü": files.NewBytesFile(nil)})).String()
	g := start(t, Options{Node: node})
	for path, want := range map[string]string{"/a%20%23": root + "/a #", "/%C3%BC": "", "/%C3%A4": "",
		"/a%0Ab": "", "/b": root + "/b"} {
		if got := ask(t, "GET", g.url+root+path).Header.Get("X-Ipfs-Path"); got != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
}
