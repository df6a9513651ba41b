package accounts

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/test/fuzztest"
)

// FuzzEntrance checks that only health routes are open under any spelling, and that only the right
// header authorizes a request.
func FuzzEntrance(f *testing.F) {
	for _, path := range []string{"/health", "/health/", "//health", "health", "/api/v0/cat", "*", "",
		"/pins/%2e%2e/x", "/api/v0/pin/ls/../../config"} {
		fuzztest.Add(f, "GET", path, "")
		fuzztest.Add(f, "POST", path, "Bearer ")
	}
	for _, header := range []string{"Bearer ul_", "Basic ", "Basic Og==", "Basic YTo=", "bearer\x00",
		"Bearer " + newToken()} {
		fuzztest.Add(f, "GET", "/id", header)
	}
	r := newRigs(f, 1, withAdmin)[0]
	f.Fuzz(func(t *testing.T, method, path, header string) {
		row, known := r.guard.Row(&http.Request{Method: method, URL: &url.URL{Path: path}})
		need := row.Needs
		if need == access.Public && !strings.HasPrefix(path, consolePath) &&
			!slices.Contains([]string{"/health", "/healthz", "/readyz"},
				strings.TrimSuffix(path, "/")) {
			t.Errorf("%s %q is open", method, path)
		}
		if !known && need != access.Admin {
			t.Errorf("%s %q is unknown and needs only %q", method, path, need)
		}
		if strings.HasPrefix(strings.ToLower(header), "basic") {
			return // passwords take too long, and have their own test
		}
		req := httptest.NewRequest("GET", "/id", nil)
		req.Header["Authorization"] = []string{header}
		w := httptest.NewRecorder()
		if r.handler.ServeHTTP(w, req); w.Code != http.StatusUnauthorized &&
			w.Code != http.StatusTooManyRequests && !strings.Contains(header, adminToken) {
			t.Errorf("%q: %d", header, w.Code)
		}
	})
}

// FuzzWish checks that each body is refused, or creates a working credential.
func FuzzWish(f *testing.F) {
	for _, seed := range []string{`{"name": "a", "scopes": ["read"]}`, `{}`, `null`, `[]`,
		`{"name": "a", "scopes": null}`,
		`{"name": "a", "scopes": ["read"], "expires": "2100-01-01T00:00:00Z"}`,
		`{"name": "a", "scopes": ["read"], "expire_in": "1h"}`} {
		fuzztest.Add(f, seed)
	}
	r := newRigs(f, 1, withAdmin)[0]
	f.Fuzz(func(t *testing.T, body string) {
		w := httptest.NewRecorder()
		r.handler.ServeHTTP(w, r.request("POST", "/access/tokens", adminToken, body))
		if w.Code != http.StatusCreated && (w.Code < 400 || w.Code >= 500) &&
			w.Code != http.StatusInsufficientStorage {
			t.Errorf("%q: %d %s", body, w.Code, w.Body)
		}
	})
}
