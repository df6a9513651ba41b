package gateway

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/test/testkit"
)

// A balancer that uses HTTP/2 gets the same responses as others, from the handler and from the
// cache.
func TestHTTP2(t *testing.T) {
	node := newNode(t, false, nil)
	content := testkit.Noise(0, 3<<20)
	p := add(t, node, files.NewBytesFile(content))
	g := start(t, Options{Node: node})
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	for turn := range 3 {
		res, err := (&http.Client{Transport: transport}).Get(g.url + p.String())
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		if res.Body.Close(); err != nil || res.ProtoMajor != 2 || string(body) != string(content) {
			t.Errorf("turn %d: %s %s, %d bytes, %v", turn, res.Proto, res.Status, len(body), err)
		}
		old := ask(t, "GET", g.url+p.String())
		for name := range old.Header {
			if a, b := res.Header.Get(name), old.Header.Get(name); a != b && name != "Date" {
				t.Errorf("turn %d: %s is %q, with HTTP/1.1 %q", turn, name, a, b)
			}
		}
	}
}

// Balancers keep connections for a minute, and must not find them closed.
func TestIdleConnectionsOutliveThoseOfBalancers(t *testing.T) {
	node := newNode(t, false, nil)
	synctest.Test(t, func(t *testing.T) {
		here := startOnPipes(t, Options{Node: node}).Dial()
		in := bufio.NewReader(here)
		answer := func() string {
			if _, err := io.WriteString(here,
				"GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"); err != nil {
				return err.Error()
			}
			res, err := http.ReadResponse(in, nil)
			if err != nil {
				return err.Error()
			}
			body, _ := io.ReadAll(res.Body)
			return string(body)
		}
		for range 3 {
			if got := answer(); got != "ok\n" {
				t.Errorf("a request after a minute: %q", got)
			}
			time.Sleep(61 * time.Second) // of the test's clock
		}
		time.Sleep(15 * time.Second)
		if got := answer(); !strings.Contains(got, "closed") {
			t.Errorf("a request after 76 s: %q", got)
		}
	})
}
