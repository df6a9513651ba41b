package gateway

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/kubo/config"
)

// Web pages of other origins can read every response. Caches know which headers it depends on.
func TestHeadersOfAllResponses(t *testing.T) {
	node := newNode(t, false, func(c *config.Config) {
		c.Gateway.HTTPHeaders = map[string][]string{"access-control-expose-headers": {"X-Own"},
			"Vary": {"X-Own"}}
	})
	root := add(t, node,
		files.NewMapDirectory(map[string]files.Node{"a": files.NewMapDirectory(nil)})).String()
	g := start(t, Options{Node: node, Limits: Limits{ClientRate: 1, ClientBurst: 8}})
	localhost := "localhost:" + g.url[strings.LastIndex(g.url, ":")+1:]
	for _, c := range []struct {
		name, method, path, host string
		status                   int
	}{
		{"content", "GET", root + "/", "", 200},
		{"known content", "GET", root + "/", "", 304},
		{"a redirect to a directory", "GET", root + "/a", "", 301},
		{"a redirect to a host", "GET", root, localhost, 301},
		{"a bad path", "GET", "/ipfs/nothing", "", 400},
		{"a path that is too deep", "GET", "/ipfs/" + strings.Repeat("a/", 300), "", 400},
		{"a path that is too long", "GET", "/ipfs/" + strings.Repeat("a", 9000), "", 414},
		{"another method", "POST", root, "", 405},
		{"a preflight", "OPTIONS", root, "", 200},
		{"a preflight for a redirect", "OPTIONS", root, localhost, 200},
		{"too many requests", "GET", root, "", 429},
	} {
		header := []string{"Origin", "https://app.example"}
		if c.host != "" {
			header = append(header, "Host", c.host)
		}
		if c.status == 304 {
			header = append(header, "If-None-Match", "*")
		}
		var got reply
		if c.status == 429 {
			got = floodUntilRefused(t, g.url+c.path, header...)
		} else {
			got = ask(t, c.method, g.url+c.path, header...)
		}
		exposed := strings.Split(got.Header.Get("Access-Control-Expose-Headers"), ", ")
		if got.StatusCode != c.status || got.Header.Get("Access-Control-Allow-Origin") != "*" ||
			!slices.Contains(exposed, "Retry-After") ||
			!slices.Contains(exposed, "X-Own") || !slices.Equal(got.Header.Values("Vary"),
			[]string{"X-Own", "Accept"}) {
			t.Errorf("%s: %s %v", c.name, got.Status, got.Header)
		}
	}
}

// A response in a format that only the Accept header asks for must not be cached for everybody,
// even by caches that ignore Vary.
func TestFormatsAreNotMixedByCaches(t *testing.T) {
	node := newNode(t, false, nil)
	root := add(t, node, files.NewBytesFile([]byte("a picture"))).String()
	g := start(t, Options{Node: node})
	for range 2 { // the second time from memory
		for _, c := range []struct{ query, accept, cdn string }{
			{"", "image/avif,image/webp,*/*;q=0.8", ""},
			{"", "application/vnd.ipld.car", "no-store"},
			{"", "application/vnd.ipld.raw", "no-store"},
			{"", "application/x-tar", "no-store"},
			{"?format=raw", "application/vnd.ipld.raw", ""},
		} {
			got := ask(t, "GET", g.url+root+c.query, "Accept", c.accept)
			if got.StatusCode != http.StatusOK || got.Header.Get("Vary") != "Accept" ||
				got.Header.Get("Cdn-Cache-Control") != c.cdn {
				t.Errorf("%s, Accept: %s: %s %v", c.query, c.accept, got.Status, got.Header)
			}
		}
	}
}
