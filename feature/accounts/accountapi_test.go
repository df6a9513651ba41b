package accounts

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
)

// Bad requests about accounts change nothing.
func TestAccountsAPI(t *testing.T) {
	var given []string
	r := newRigs(t, 1, nil)[0]
	r.guard.handOver = func(_ context.Context, from string, to authz.Owner) (map[string]int,
		error) {
		given = append(given, fmt.Sprintf("%q with %d", from, to.MaxPins))
		return map[string]int{"pins": 1}, nil
	}
	_, admin := r.token("", `"admin"`)
	_, ann := r.token(admin, `"pin"`, `"for": "ann"`)
	for _, c := range []struct {
		status             int
		method, path, body string
	}{
		{404, "PUT", "nobody", `{"name": "x"}`}, {404, "PUT", "user%20gone", `{"name": "x"}`},
		{409, "PUT", "ann", `{"name": "cluster"}`}, {409, "PUT", "ann", `{"name": "user bob"}`},
		{400, "PUT", "ann", `{"name": "<b>"}`}, {400, "PUT", "cluster", `{"name": "x"}`},
		{400, "POST", "ann/give", `{}`}, {400, "POST", "ann/give", `{"to": "ann"}`},
		{404, "POST", "ann/give", `{"to": "user typo"}`}, {404, "POST", "nobody/give", `{"to": "ann"}`},
		{200, "PUT", "ann", `{"name": "anna", "max_pins": 7}`},
		{200, "POST", "cluster/give", `{"to": "anna"}`},
		{200, "POST", "token%20revoked/give", `{"to": "anna"}`},
	} {
		r.want(http.StatusForbidden, c.method, "/access/accounts/"+c.path, ann, c.body)
		r.want(c.status, c.method, "/access/accounts/"+c.path, admin, c.body)
	}
	if want := []string{`"" with 7`, `"token revoked" with 7`}; !slices.Equal(given, want) {
		t.Errorf("handed over %q, want %q", given, want)
	}
	if self := r.want(200, "GET", "/access/self", ann, ""); !strings.Contains(self, `"max_pins":7`) {
		t.Errorf("the credential lacks the quota of its account: %s", self)
	}
}
