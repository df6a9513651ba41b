package forwarded

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestClaims(t *testing.T) {
	o := Options{Proxies: prefixes("10.0.0.0/8"), Headers: []string{For}}
	claimOf := func(r *http.Request) string {
		if claim, ok := ClaimOf(r); ok {
			return claim.Proxy.String() + " " + claim.Client.String()
		}
		return ""
	}
	for _, c := range []struct{ name, sender, header, want string }{
		{"a proxy", "10.0.0.9", "198.51.100.7", "10.0.0.9 198.51.100.7"},
		{"a forged hop", "10.0.0.9", "1.1.1.1, 198.51.100.7", "10.0.0.9 198.51.100.7"},
		{"a zone", "10.0.0.9", "fe80::1%text", "10.0.0.9 fe80::1"},
		{"no address", "10.0.0.9", "unknown", ""},
		{"no header", "10.0.0.9", "", ""},
		{"a stranger", "192.0.2.1", "198.51.100.7", ""},
	} {
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r.RemoteAddr = c.sender + ":5"
		if c.header != "" {
			r.Header.Set(For, c.header)
		}
		private, public := claimOf(o.WithClaim(r)), "not served"
		New(o, slog.New(slog.DiscardHandler), http.HandlerFunc(
			func(_ http.ResponseWriter, r *http.Request) { public = claimOf(r) },
		)).ServeHTTP(httptest.NewRecorder(), r)
		if private != c.want || public != c.want {
			t.Errorf("%s: got %q, and %q behind New; want %q", c.name, private, public, c.want)
		}
	}
}
