package proxy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The query parameter takes precedence over the header, and is removed from the query.
func TestConsistencyFromQueryOrHeader(t *testing.T) {
	for _, c := range []struct {
		name, query, header string
		seen                string // the query that the API gets; empty if the request is refused
	}{
		{"not set", "a=1&b=%zz", "", "a=1&b=%zz"},
		{"stale", "a=1&consistency=stale", "", "a=1"},
		{"linearizable", "consistency=linearizable&a=1", "", "a=1"},
		{"stale in a header", "a=1", "stale", "a=1"},
		{"query over header", "a=1&consistency=stale", "invalid", "a=1"},
		{"invalid", "a=1&consistency=fresh", "", ""},
		{"invalid in a header", "a=1", "fresh", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			seen := ""
			h := WithConsistency(
				http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { seen = r.URL.RawQuery }))
			r := httptest.NewRequest(http.MethodGet, "/pins?"+c.query, nil)
			if c.header != "" {
				r.Header.Set(header, c.header)
			}
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			if seen != c.seen {
				t.Errorf("the API gets the query %q, want %q", seen, c.seen)
			}
			if c.seen == "" && (w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(),
				"consistency")) {
				t.Errorf("refused with %d, %s", w.Code, w.Body)
			}
		})
	}
}
