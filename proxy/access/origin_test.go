package access_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/proxy/access"
)

func TestCheckOrigin(t *testing.T) {
	const there, here = "10.0.0.1", "127.0.0.1"
	for name, c := range map[string]struct {
		method, local, host string
		header              []string
		passes              bool
	}{
		"a program": {"POST", there, "10.0.0.1:9095", nil, true},
		"a page of this host": {"POST", there, "10.0.0.1:9095",
			[]string{"Origin", "http://10.0.0.1:9095"}, true},
		"a write by another website": {"POST", there, "10.0.0.1:9095",
			[]string{"Origin", "http://evil.example"}, false},
		"a write by a page with an opaque origin": {"POST", there, "10.0.0.1:9095",
			[]string{"Origin", "null"}, false},
		"a write by another website, by Sec-Fetch-Site": {"DELETE", there, "10.0.0.1:9095",
			[]string{"Sec-Fetch-Site", "cross-site"}, false},
		"a read by another website": {"GET", there, "10.0.0.1:9095",
			[]string{"Origin", "http://evil.example"}, true},
		"a name of this cluster": {"GET", there, "cluster.example",
			[]string{"User-Agent", "Mozilla/5.0"}, true},
		"a page on loopback": {"GET", here, "localhost:9095",
			[]string{"User-Agent", "Mozilla/5.0"}, true},
		"a page on loopback, by address": {"POST", "::1", "[::1]:9095",
			[]string{"Origin", "http://[::1]:9095"}, true},
		"a page behind a proxy, by address": {"POST", here, "10.0.0.1",
			[]string{"Origin", "https://10.0.0.1"}, true},
		"a page on loopback, by a name with a trailing dot": {"GET", here, "LocalHost.:9095",
			[]string{"User-Agent", "Mozilla/5.0"}, true},
		"a name that begins with a loopback address": {"GET", here, "127.0.0.1.evil.example:9095",
			[]string{"User-Agent", "Mozilla/5.0"}, false},
		"a write by a rebound page": {"POST", here, "evil.example:9095",
			[]string{"Origin", "http://evil.example:9095"}, false},
		"a read by a rebound page": {"GET", here, "evil.example:9095",
			[]string{"User-Agent", "Mozilla/5.0"}, false},
		"a rebound page with a Referer": {"GET", here, "evil.example:9095",
			[]string{"Referer", "http://evil.example:9095/"}, false},
		"a program with its own name for loopback": {"POST", here, "peer.example:9095", nil, true},
		"a rebound page that pretends to be a proxy": {"GET", here, "evil.example:9095",
			[]string{"User-Agent", "Mozilla/5.0", "X-Forwarded-For", "10.0.0.9"}, false},
		"a rebound page with other headers of proxies": {"POST", here, "evil.example:9095",
			[]string{"Origin", "http://evil.example:9095", "Forwarded", "for=10.0.0.9", "X-Real-Ip",
				"10.0.0.9"}, false},
		"a rebound page with another User-Agent": {"GET", here, "evil.example:9095",
			[]string{"User-Agent", "curl/8", "Accept-Language", ""}, false},
		"a program of Node.js behind a proxy": {"GET", here, "peer.example:9095",
			[]string{"User-Agent", "node", "Accept-Language", "*", "Sec-Fetch-Mode", "cors"}, true},
	} {
		r := httptest.NewRequest(c.method, "/", nil)
		r.Host = c.host
		for i := 0; i < len(c.header); i += 2 {
			r.Header.Set(c.header[i], c.header[i+1])
		}
		local := &net.TCPAddr{IP: net.ParseIP(c.local), Port: 9095}
		r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, local))
		if err := access.CheckOrigin(r); (err == nil) != c.passes {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestProxyThatReplacesTheHost(t *testing.T) {
	r := httptest.NewRequest("POST", "http://upstream/ui/pins", nil)
	r.Header.Set("Origin", "http://cluster.lan")
	if err := access.CheckOrigin(r); err == nil || !strings.Contains(err.Error(), "pass on the Host") {
		t.Errorf("got %v, want a refusal that names the remedy", err)
	}
}
