package console

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

// The address of a tunnel is useless on other hosts.
func TestSnippetPrefersTheURLForOtherHosts(t *testing.T) {
	r := httptest.NewRequest("GET", "https://127.0.0.1:9095/ui/admin", nil)
	for apiURL, want := range map[string]string{"": "https://127.0.0.1:9095",
		"https://ipfs.test:9095": "https://ipfs.test:9095"} {
		if got := snippet(r, apiURL, api.Grant{}); !strings.Contains(got, "UNDERLAY_API="+want+"\n") {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}
