package console_test

import (
	"net/http"
	"testing"

	"github.com/underlay/underlay/proxy/console"
)

// Only a browser that opens the root of the listener is sent to the console.
func TestFromRoot(t *testing.T) {
	const browser = "text/html,application/xhtml+xml,*/*;q=0.8"
	h := console.FromRoot(http.NotFoundHandler())
	for _, c := range []struct{ path, accept, to string }{
		{"/", browser, "/ui/"}, {"/", "*/*", ""}, {"/", "", ""}, {"/pins", browser, ""},
	} {
		if to := get(h, c.path, "Accept", c.accept).Header().Get("Location"); to != c.to {
			t.Errorf("%s for %q leads to %q, want %q", c.path, c.accept, to, c.to)
		}
	}
}
