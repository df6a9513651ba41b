package gateway

import (
	"net/url"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

// These requests of browsers and programs are known to go wrong on gateways.
func TestRequestsOfTheWeb(t *testing.T) {
	node := newNode(t, false, nil)
	const odd, page = `odd  !@#$%^&*()_+-=;'><,?`, "<!doctype html>a page"
	root := add(t, node, folder(map[string]string{
		"a.wasm": "x", "gallery.php?img=a.png": page, "style.css?v=1": "a{}", "post-v1.1/index.html": "x",
		"padded.mp3": strings.Repeat("\x00", 417),
		"logo.foo":   `<svg xmlns="http://www.w3.org/2000/svg"/>`,
		odd + "/a":   "within", "large": string(testkit.Noise(0, 600_000)),
		"_redirects": "/* /a.wasm 200",
	}))
	g := start(t, Options{Node: node})
	at, own := "127.0.0.1"+root.String()+"/", root.RootCid().String()+".ipfs.localhost"
	for name, kind := range map[string]string{"a.wasm": "application/wasm", "post-v1.1/": "text/html",
		"gallery.php%3Fimg=a.png": "text/html", "style.css%3Fv=1": "text/css",
		"padded.mp3": "audio/mpeg",
		"logo.foo":   "image/svg+xml"} {
		g.expect(t, at+name, "Content-Type: "+kind, "Resource-Policy: cross-origin", ": Accept-Ranges,")
	}
	g.expect(t, at, `%3E%3C,%3F/"`, `/post-v1.1/"`, `/large"`, "585.9 KiB")
	g.expect(t, at+url.PathEscape(odd), "%3E%3C,%3F/\n", "Allow-Origin: *\n")
	g.expect(t, at+url.PathEscape(odd)+"/a", "within")
	g.expect(t, at+"large?filename=a%20(%22).txt&format=tar", `filename="a (_).txt"`)
	g.expect(t, "localhost"+root.String()+"/app?uri=a", "Location: http://"+own+"/app?uri=a\n")
	long, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_512}.Sum(nil)
	if err != nil {
		t.Fatal(err)
	}
	g.expect(t, "localhost/ipfs/"+long.String(), "400 Bad", "too long for a host name")

	file := g.url + root.String() + "/large"
	if n := len(ask(t, "GET", file+"?format=car&entity-bytes=0:9").body); n < 100_000 || n > 300_000 {
		t.Errorf("a CAR of ten bytes has %d", n)
	}
	for accept, status := range map[string]int{"application/json-patch+json, */*": 200,
		"application/vnd.ipld.dag-cbor;q=0, */*": 200, "application/vnd.ipld.x1": 400,
		"application/vnd.ipld.x1, application/vnd.ipld.raw": 200} {
		if got := ask(t, "GET", file, "Accept", accept); got.StatusCode != status {
			t.Errorf("Accept: %s: %s", accept, got.Status)
		}
	}
	got := ask(t, "OPTIONS", file, "Access-Control-Request-Headers", "if-range,x-own")
	if !strings.HasSuffix(got.Header.Get("Access-Control-Allow-Headers"), ", if-range,x-own") {
		t.Errorf("preflight: %v", got.Header)
	}
	if got := ask(t, "GET", g.url+"/app", "Host", own, "If-None-Match", `"x"`); got.StatusCode != 200 {
		t.Errorf("a rule and an old Etag: %s", got.Status)
	}
	got = ask(t, "GET", g.url+"/ipfs/"+absent+"?filename=a.png", "If-None-Match", `"`+absent+`"`)
	if got.StatusCode != 304 {
		t.Errorf("content that only the client has: %s", got.Status)
	}
}
