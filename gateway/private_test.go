package gateway

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/gatewayconf"
)

// Only the gateway's own hosts serve private links, and no response below their path is cacheable.
func TestPrivateLinks(t *testing.T) {
	const path = gatewayconf.PrivatePath + "test/"
	s := &shop{node: newNode(t, false, func(c *config.Config) {
		c.Gateway.NoFetch = true
		c.Gateway.HTTPHeaders = map[string][]string{"referrer-policy": {"origin"},
			"cache-control": {"public"}, "cdn-cache-control": {"max-age=60"}}
	})}
	root := s.publish(t, folder(map[string]string{"index.html": "shop"}), version{})
	var log bytes.Buffer
	link := func(w http.ResponseWriter, r *http.Request) {
		switch strings.TrimPrefix(r.URL.Path, path) {
		case "body":
			fmt.Fprint(w, r.URL.RawQuery)
		case "failure":
			http.Error(w, "broken", http.StatusInternalServerError)
		}
	}
	g := start(t, Options{Node: s.node, Sites: s, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		WrapNames: func(namesys.NameSystem) namesys.NameSystem { return s },
		Hosts: map[string]Host{"gw.test": {Kind: gatewayconf.Subdomain},
			"blocks.test": {Kind: gatewayconf.Trustless}, "web.test": {Kind: gatewayconf.Website}},
		Private: map[string]http.Handler{path: http.HandlerFunc(link)}})
	for request, want := range map[string]int{
		"127.0.0.1 body": 200, "localhost:8080 body": 200, "gw.test body": 200, "other.test body": 200,
		"shop.test body": 404, "a.sites.test body": 404, "blocks.test body": 404, "web.test body": 404,
		root + ".ipfs.gw.test body": 404, "my-shop.ipns.gw.test body": 404,
		"gw.test empty": 200, "gw.test failure": 500, "gw.test ../unknown": 307,
		"gw.test " + strings.Repeat("a/", 300): 400,
	} {
		host, rest, _ := strings.Cut(request, " ")
		got := ask(t, "GET", g.url+path+rest+"?token=SECRET", "Host", host)
		if got.StatusCode != want || want == 200 && rest == "body" && string(got.body) != "token=SECRET" {
			t.Errorf("%.40s: got status %d, want %d: %s", request, got.StatusCode, want, got.body)
		}
		for name, value := range map[string]string{"Cache-Control": "private, no-store",
			"Cdn-Cache-Control": "no-store", "Referrer-Policy": "no-referrer",
			"X-Robots-Tag": "noindex, nofollow", "Vary": "*", "Cache-Tag": "underlay",
			"Surrogate-Key": "underlay"} {
			if all := strings.Join(got.Header[name], "; "); all != value {
				t.Errorf("%.40s: got %s: %s, want %s", request, name, all, value)
			}
		}
	}
	g.cancel()
	if err := g.ended(t); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(log.String(), "gateway failed") || strings.Contains(log.String(), "SECRET") {
		t.Errorf("want the failure without the query in the log:\n%s", &log)
	}
}
