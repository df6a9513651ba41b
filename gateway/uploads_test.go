package gateway

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/traffic"
)

const uploadLink = gatewayconf.UploadPath + "?token=SECRET"

// An upload reaches its handler on every host, whatever strangers may read, and with a spent
// allowance. Pages of other origins can send it and read the response, which no cache keeps.
func TestUploadLinks(t *testing.T) {
	node, spent := newNode(t, false, nil), openMeter(t, traffic.Limits{Monthly: 1e7})
	for f := spent.Begin(traffic.Recipient{}); f.Take(t.Context(), 1000) == nil; {
	}
	hosts := make(map[string]Host)
	for _, kind := range []string{gatewayconf.Deserialised, gatewayconf.Subdomain,
		gatewayconf.Trustless, gatewayconf.Website, gatewayconf.None} {
		hosts[kind+".test"] = Host{Kind: kind}
	}
	echo := func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.RequestURI) }
	for _, withoutKey := range []string{"everything", "pins", "nothing"} {
		g := start(t, Options{Node: node, Hosts: hosts, Traffic: spent,
			Access:  Access{WithoutKey: withoutKey},
			Private: map[string]http.Handler{gatewayconf.UploadPath: http.HandlerFunc(echo)}})
		for host := range strings.FieldsSeq("127.0.0.1 localhost other.test deserialised.test " +
			"subdomain.test bafkqaaa.ipfs.subdomain.test trustless.test website.test none.test") {
			got := ask(t, "POST", g.url+uploadLink, "Host", host, "Origin", "https://app.test")
			if got.StatusCode != http.StatusOK || string(got.body) != uploadLink {
				t.Errorf("%s, %s: got %s: %s", withoutKey, host, got.Status, got.body)
			}
			for name, value := range map[string]string{"Access-Control-Allow-Origin": "*",
				"Cache-Control": "private, no-store", "Referrer-Policy": "no-referrer",
				"X-Content-Type-Options": "nosniff"} {
				if got.Header.Get(name) != value {
					t.Errorf("%s, %s: want %s: %s in %v", withoutKey, host, name, value, got.Header)
				}
			}
		}
		got := ask(t, "OPTIONS", g.url+uploadLink, "Origin", "https://app.test",
			"Access-Control-Request-Method", "POST")
		if got.StatusCode != http.StatusOK || got.Header.Get("Access-Control-Allow-Origin") != "*" ||
			got.Header.Get("Access-Control-Allow-Methods") != "POST, OPTIONS" {
			t.Errorf("%s: the preflight gets %s: %v", withoutKey, got.Status, got.Header)
		}
	}
}

func TestUploadsCostACachedHitNothing(t *testing.T) {
	node := newNode(t, false, nil)
	file := add(t, node, files.NewBytesFile([]byte("popular"))).String()
	allocations := func(private map[string]http.Handler) float64 {
		handler := start(t, Options{Node: node, Private: private}).active.Load().handler
		r := httptest.NewRequest("GET", "http://127.0.0.1"+file, nil)
		r.RemoteAddr = "127.0.0.1:1"
		return testing.AllocsPerRun(200, func() { handler.ServeHTTP(discardWriter{}, r) })
	}
	with := allocations(map[string]http.Handler{gatewayconf.UploadPath: http.NotFoundHandler()})
	if without := allocations(nil); with > without {
		t.Errorf("got %v allocations, and %v without upload links", with, without)
	}
}

// The only work slot serves a reader during an upload, and the upload goes on.
func TestUploadsHoldNoSlot(t *testing.T) {
	const share = gatewayconf.PrivatePath + "share"
	upload := func(w http.ResponseWriter, r *http.Request) {
		res, err := http.Get("http://" + r.Host + share)
		if err == nil {
			defer res.Body.Close()
			fmt.Fprint(w, res.StatusCode, " ", r.Context().Err())
		}
	}
	defer http.DefaultClient.CloseIdleConnections()
	g := start(t, Options{Node: newNode(t, false, nil), Limits: Limits{MaxConcurrentRequests: 1},
		Private: map[string]http.Handler{gatewayconf.UploadPath: http.HandlerFunc(upload),
			share: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}})
	if got := ask(t, "POST", g.url+uploadLink); string(got.body) != "200 <nil>" {
		t.Errorf("got %s: %s", got.Status, got.body)
	}
}
