package client

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

// A peer of an earlier release ignores the newer options, so they must not reach its route.
func TestRestoreOnAnEarlierRelease(t *testing.T) {
	earlier := http.NewServeMux()
	earlier.HandleFunc("POST /restore", func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("%s has restored everything", r.URL)
	})
	server := httptest.NewServer(earlier)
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
