package pages

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

const directory = "bafybeibfqazdolesjwltptfvojxc5x5yqewhukf745pn4uz7xdz6joewhi"

func newPages(t *testing.T, o Options) *Pages {
	t.Helper()
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	p, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

type reply struct {
	*http.Response
	body string
}

// ask sends a request through a real server. header has pairs of name and value.
func ask(t *testing.T, h http.Handler, method, path string, header ...string) reply {
	t.Helper()
	server := httptest.NewServer(h)
	defer server.Close()
	r, err := http.NewRequestWithContext(t.Context(), method, server.URL+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	res, err := server.Client().Transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return reply{res, string(body)}
}

// checkOurs checks the properties of all built-in pages.
func checkOurs(t *testing.T, got reply) {
	t.Helper()
	policy := got.Header.Get("Content-Security-Policy")
	if !strings.Contains(policy, "default-src 'none'") ||
		!strings.Contains(policy, "style-src 'sha256-") {
		t.Errorf("the policy is %q", policy)
	}
	if got.Header.Get("X-Content-Type-Options") != "nosniff" ||
		got.Header.Get("Content-Type") != "text/html; charset=utf-8" {
		t.Errorf("headers %v", got.Header)
	}
	if len(got.body) >= 20_000 {
		t.Errorf("the page has %d bytes", len(got.body))
	}
	for _, of := range []string{"<script", "src=", "@import", "url("} {
		if strings.Contains(got.body, of) {
			t.Errorf("the page contains %q", of)
		}
	}
}
