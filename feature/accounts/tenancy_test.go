package accounts

import (
	"net/http"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/test/testkit"
)

// The setting of one peer keeps tenants apart on all, until no peer has it any more.
func TestTenantsBelongToTheCluster(t *testing.T) {
	rigs := newRigs(t, 2, nil)
	one, other := rigs[0], rigs[1]
	one.guard.Use(Settings{Open: true, Tenants: true})
	_, admin := other.token("", `"admin"`)
	_, reader := other.token(admin, `"read"`)
	await := func(status int) {
		t.Helper()
		testkit.Eventually(t, time.Minute, "the other peer follows", func() bool {
			return other.send("POST", "/api/v0/refs/local", reader, "").Code == status
		})
	}
	await(http.StatusForbidden)
	other.want(http.StatusConflict, "PUT", "/access/tenants", admin, `{"on": false}`)
	one.guard.Use(Settings{Open: true})
	await(passed)

	one.want(http.StatusBadRequest, "PUT", "/access/tenants", admin, `{}`)
	one.want(http.StatusOK, "PUT", "/access/tenants", admin, `{"on": true}`)
	other.want(http.StatusForbidden, "POST", "/api/v0/refs/local", reader, "")
	w := other.browse("GET", "/ui/", other.signIn("", reader))
	if to := w.Header().Get("Location"); to != "/ui/buckets" {
		t.Errorf("the first page of a tenant: %d, sent to %q", w.Code, to)
	}
	one.want(http.StatusOK, "PUT", "/access/tenants", admin, `{"on": false}`)
	other.want(passed, "POST", "/api/v0/refs/local", reader, "")
}

// A stream with the events of all accounts ends when its reader becomes a tenant.
func TestStreamsEndWithTenants(t *testing.T) {
	r := newRigs(t, 1, nil)[0]
	_, admin := r.token("", `"admin"`)
	id, _ := r.token(admin, `"read"`)
	ctx := authz.WithOwner(t.Context(), authz.Owner{Name: "token " + id, Confined: true})
	_, end := r.registry.begin(ctx, r.registry.cached().find(tokenKeys+id), access.Read, true)
	r.want(http.StatusOK, "PUT", "/access/tenants", admin, `{"on": true}`)
	if !end() {
		t.Error("the stream goes on")
	}
}
