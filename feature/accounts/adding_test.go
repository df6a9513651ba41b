package accounts

import "testing"

// The row of a request says whether it adds content.
func TestAddsAreMarked(t *testing.T) {
	r := newRigs(t, 1, withAdmin)[0]
	for path, want := range map[string]bool{
		"/add": true, "/ui/add": true, "/api/v0/add": true, "/api/v0/block/put": true,
		"/api/v0/dag/put": true, "/api/v0/dag/import": true,
		"/pins/x": false, "/api/v0/pin/add": false,
	} {
		if row, _ := r.guard.Row(r.request("POST", path, adminToken, "")); row.Adds != want {
			t.Errorf("%s is marked as an add: %t", path, row.Adds)
		}
	}
}
