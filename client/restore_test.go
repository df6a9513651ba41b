package client

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

// A dry run or a partial restore never reaches the route that can restore everything.
func TestNarrowRestoresHaveOwnRoutes(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /restore", func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("%s has restored everything", r.URL)
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	c, err := New(Options{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, o := range []RestoreOptions{{DryRun: true}, {Only: api.RestorePart{Name: "a"}},
		{Only: api.RestorePart{Bucket: "a"}}, {Only: api.RestorePart{Pin: "a"}, DryRun: true}} {
		o.Force = true
		if _, err := c.Restore(t.Context(), strings.NewReader("backup"), o); err == nil {
			t.Errorf("%+v: no error", o)
		}
	}
}
