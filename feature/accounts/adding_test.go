package accounts

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/underlay/underlay/consensus"
)

// The context of a request says whether it adds content.
func TestAddsAreMarked(t *testing.T) {
	r := newRigs(t, 1, withAdmin)[0]
	_, both := r.token(adminToken, `"add", "pin"`)
	var adds bool
	handler := r.guard.Wrap(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		adds = consensus.IsAdd(req.Context())
	}), Private)
	for path, want := range map[string]bool{
		"/add": true, "/ui/add": true, "/api/v0/add": true, "/api/v0/block/put": true,
		"/api/v0/dag/put": true, "/api/v0/dag/import": true,
		"/pins/x": false, "/api/v0/pin/add": false,
	} {
		for _, credential := range []string{both, adminToken} {
			adds = !want
			if handler.ServeHTTP(httptest.NewRecorder(), r.request("POST", path, credential,
				"")); adds != want {
				t.Errorf("%s is marked as an add: %t", path, adds)
			}
		}
	}
}
