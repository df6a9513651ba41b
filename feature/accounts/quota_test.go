package accounts

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
)

// ownerBehind returns the account of a request that passed the guard.
func ownerBehind(r *rig, credential string) (owner authz.Owner) {
	handler := r.guard.Wrap(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		owner = authz.OwnerOf(req.Context())
	}), Private)
	handler.ServeHTTP(httptest.NewRecorder(), r.request("POST", "/pins/x", credential, ""))
	return owner
}

// Requests act for their credential, or for its parent, with the current limits.
func TestRequestsActForTheirCredential(t *testing.T) {
	r := newRigs(t, 2, withAdmin)
	id, token := r[0].token(adminToken, `"pin"`, `"max_pins": 3, "max_bytes": 4000`)
	freeID, free := r[0].token(adminToken, `"pin"`)
	r[0].want(201, "POST", "/access/users", adminToken,
		`{"name": "alice", "password": "correct horse", "scopes": ["pin"], "max_pins": 5}`)
	var child struct{ Token string }
	r[1].decode(r[1].want(200, "POST", "/token", "alice:correct horse", ""), &child)
	for _, c := range []struct {
		name, credential string
		want             authz.Owner
	}{
		{"token", token, authz.Owner{Name: "token " + id, Confined: true, MaxPins: 3,
			MaxBytes: 4000, NoFiles: true}},
		{"user", "alice:correct horse", authz.Owner{Name: "user alice", Confined: true, MaxPins: 5}},
		{"token of a user", child.Token, authz.Owner{Name: "user alice", Confined: true, MaxPins: 5}},
		{"token without a quota", free, authz.Owner{Name: "token " + freeID, Confined: true,
			NoFiles: true}},
		{"administrator", adminToken, authz.Owner{}},
	} {
		if got := ownerBehind(r[1], c.credential); got != c.want {
			t.Errorf("%s acts for %+v, want %+v", c.name, got, c.want)
		}
	}
	r[1].want(200, "PUT", "/access/users/alice", adminToken, `{"max_bytes": 7, "max_pins": null}`)
	r[1].want(200, "PUT", "/access/tokens/"+id, adminToken, `{"max_pins": 1, "max_bytes": null}`)
	if got := ownerBehind(r[0], child.Token); got != (authz.Owner{Name: "user alice",
		Confined: true, MaxBytes: 7}) {
		t.Errorf("after a change, pins count for %+v", got)
	}
	if got := ownerBehind(r[0], token); got != (authz.Owner{Name: "token " + id, Confined: true,
		MaxPins: 1, NoFiles: true}) {
		t.Errorf("after a change, pins count for %+v", got)
	}
	r[1].want(200, "PUT", "/access/tokens/"+id, adminToken, `{"max_pins": null}`)
	if ownerBehind(r[0], token).Limited() {
		t.Error("without a quota, pins count")
	}
}

// A credential and administrators can see its usage.
func TestUsageIsShown(t *testing.T) {
	r := newRigs(t, 2, withAdmin)
	id, token := r[0].token(adminToken, `"read"`, `"max_pins": 3`)
	c, err := cid.Decode("bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku")
	testkit.Must(t, err)
	pin := pinset.PinOp(clusterapi.PinCid(clusterapi.NewCid(c))).WithCharge(pinset.Charge{Account: "token " + id,
		MaxPins: 3, Bytes: 12, Known: true})
	if done, err := r[0].values.Commit(authz.AsOperator(t.Context()),
		consensus.CommitOptions{Atomic: true},
		pin); err != nil || done.Errs[0] != nil {
		t.Fatal(err, done.Errs)
	}
	const want = `"max_pins":3,"used":{"pins":1,"bytes":12}`
	for path, credential := range map[string]string{
		"/access/self": token, "/access/tokens": adminToken, "/access/tokens/" + id: adminToken,
	} {
		if got := r[1].want(200, "GET", path, credential, ""); !strings.Contains(got, want) {
			t.Errorf("%s: %s lacks %s", path, got, want)
		}
	}
	if got := r[1].want(200, "GET", "/access/self", adminToken, ""); strings.Contains(got, "used") {
		t.Errorf("the administrator has a quota: %s", got)
	}
}
