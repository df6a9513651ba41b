package cdncheck

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/internal/gatewayconf"
)

func TestKeyFollowsOnlyRedirectsWithinTheHost(t *testing.T) {
	first := httptest.NewRequest(http.MethodGet, "https://gw.example.org/", nil)
	for to, want := range map[string]bool{
		"https://gw.example.org/a":         true,
		"https://cid.ipfs.gw.example.org/": true,
		"http://gw.example.org/":           false,
		"https://othergw.example.org/":     false,
		"https://example.org/":             false,
	} {
		next := httptest.NewRequest(http.MethodGet, to, nil)
		inHeader.put(next, "secret")
		inBearer.put(next, "secret")
		next.Header.Set("Referer", "https://gw.example.org/?gatewayKey=secret")
		err := keepKeyOnHost(next, []*http.Request{first})
		if kept := next.Header.Get(gatewayconf.KeyHeader) != ""; err != nil || kept != want ||
			next.Referer() != "" || (next.Header.Get("Authorization") != "") != want {
			t.Errorf("%s gets the header %v: %v", to, next.Header, err)
		}
	}
}

func TestErrorsHideTheKey(t *testing.T) {
	for name, respond := range map[string]http.HandlerFunc{
		"an abort": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"a 502":    func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) },
	} {
		server := httptest.NewServer(respond)
		c := &checker{Options: Options{URL: server.URL, Key: "secret"}, client: server.Client()}
		_, err := c.getWith(t.Context(), inQuery, "/", "")
		if server.Close(); err == nil || strings.Contains(err.Error(), c.Key) {
			t.Errorf("after %s: %v", name, err)
		}
	}
}
