package accounts

import (
	"context"
	"net/http"
	"slices"
	"testing"

	"github.com/underlay/underlay/api"
)

// Only administrators see the usage. It has the accounts without content, and the owners without an
// account.
func TestUsageOfAllAccounts(t *testing.T) {
	r := newRigs(t, 1, withAdmin)[0]
	idle, token := r.token(adminToken, `"read", "add", "pin"`)
	busy, _ := r.token(adminToken, `"pin"`)
	r.want(http.StatusOK, "PUT", "/access/accounts/token%20"+busy, adminToken, `{"name": "busy"}`)
	r.guard.scanUsage = func(context.Context) (map[string]*api.AccountUsage, error) {
		return map[string]*api.AccountUsage{
			"token " + busy: {ID: "token " + busy, Pins: 2, Bytes: 5},
			"token gone":    {ID: "token gone", Pins: 1, Unmeasured: 1},
			api.OperatorID:  {ID: api.OperatorID, FileBytes: 9},
		}, nil
	}
	r.want(http.StatusForbidden, "GET", "/access/usage", token, "")
	var got []api.AccountUsage
	r.decode(r.want(http.StatusOK, "GET", "/access/usage", adminToken, ""), &got)
	want := []api.AccountUsage{
		{ID: api.OperatorID, Name: api.OperatorID, FileBytes: 9},
		{ID: "token " + busy, Name: "busy", Pins: 2, Bytes: 5},
		{ID: "token gone", Name: "token gone", Pins: 1, Unmeasured: 1},
		{ID: "token " + idle, Name: "test"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
