package accounts

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/test/testkit"
)

const gatewayKeysPath = "/access/gatewaykeys"

// gatewayKey creates a gateway key with the credential as.
func (r *rig) gatewayKey(as, name string) string {
	r.t.Helper()
	var made api.GatewayKey
	r.decode(r.want(http.StatusCreated, "POST", gatewayKeysPath, as, `{"name":"`+name+`"}`), &made)
	return made.Key
}

func (r *rig) stored() []pinset.Value {
	r.t.Helper()
	values, err := r.values.Values(r.t.Context(), prefix)
	testkit.Must(r.t, err)
	return values
}

func TestGatewayKeyHoldsOnAllPeersUntilItIsRevoked(t *testing.T) {
	rigs := newRigs(t, 3, nil)
	wantName := func(secret, want string) {
		t.Helper()
		for i, r := range rigs {
			testkit.Must(t, r.values.Lease().Ensure(t.Context()))
			name, ok := r.guard.GatewayKey(sha256.Sum256([]byte(secret)))
			if name != want || ok != (want != "") {
				t.Fatalf("peer %d: %q, %t, want %q", i, name, ok, want)
			}
		}
	}
	first := rigs[0].gatewayKey("", "shop")
	wantName(first, "shop")
	for _, other := range []string{"", "shop", first[:len(first)-1] + "x", first + "0"} {
		wantName(other, "")
	}
	if url.QueryEscape(first) != first {
		t.Errorf("the key %q needs escapes in a URL", first)
	}
	hash := sha256.Sum256([]byte(first))
	if n := testing.AllocsPerRun(100, func() { rigs[1].guard.GatewayKey(hash) }); n > 0 {
		t.Errorf("a check allocates %v times", n)
	}
	list := rigs[1].want(http.StatusOK, "GET", gatewayKeysPath, "", "")
	if !strings.Contains(list, `"shop"`) || strings.Contains(list+string(rigs[1].stored()[0].Data),
		first[len(gatewayKeyPrefix):]) {
		t.Errorf("the list or the record has the secret, or the list lacks the name: %s", list)
	}

	rigs[1].want(http.StatusConflict, "POST", gatewayKeysPath, "", `{"name":"shop"}`)
	rigs[1].want(http.StatusBadRequest, "DELETE", gatewayKeysPath+"/"+first, "", "")
	rigs[1].want(http.StatusNoContent, "DELETE", gatewayKeysPath+"/shop", "", "")
	wantName(first, "")
	rigs[2].want(http.StatusNotFound, "DELETE", gatewayKeysPath+"/shop", "", "")
	if list := rigs[2].want(http.StatusOK, "GET", gatewayKeysPath, "", ""); list != "[]\n" {
		t.Errorf("the list after the revocation: %q", list)
	}
	wantName(rigs[2].gatewayKey("", "shop"), "shop")
	wantName(first, "")
}

func TestGatewayKeyRequestsAreChecked(t *testing.T) {
	r := newRigs(t, 1, nil)[0]
	for _, body := range []string{`{}`, `{"name":"a/b"}`, `{"name":".."}`, `{"name":"a b"}`,
		`{"name":"shop","expire_in":"1h"}`, `{"name":"shop","scopes":["admin"]}`} {
		r.want(http.StatusBadRequest, "POST", gatewayKeysPath, "", body)
	}
}

func TestGatewayKeyIsNoOtherCredential(t *testing.T) {
	r := newRigs(t, 1, nil)[0]
	accounts := r.want(http.StatusOK, "GET", "/access/accounts", "", "")
	r.gatewayKey("", "shop")
	if r.guard.Configured() || !r.guard.LocksOut(Settings{}) {
		t.Error("a gateway key counts as a credential of the APIs")
	}
	r.want(passed, "POST", "/pins/x", "", "")
	r.want(http.StatusBadRequest, "POST", "/access/tokens", "", `{"name":"t","scopes":["read"]}`)
	if now := r.want(http.StatusOK, "GET", "/access/accounts", "", ""); now != accounts {
		t.Errorf("the accounts: %s, want %s", now, accounts)
	}
	if list := r.want(http.StatusOK, "GET", "/access/s3keys", "", ""); list != "[]\n" {
		t.Errorf("the S3 keys: %q", list)
	}
	for _, method := range []string{"GET", "PUT", "DELETE"} {
		r.want(http.StatusNotFound, method, "/access/s3keys/gateway:shop", "", `{"scopes":["admin"]}`)
	}
	if _, err := r.guard.S3Key(t.Context(), "gateway:shop"); err == nil {
		t.Error("the record is a valid S3 key")
	}
}

func TestGatewayKeysAndTheirRevocationsAreBounded(t *testing.T) {
	r := newRigs(t, 1, nil)[0]
	var e edit
	for i := range maxGatewayKeys {
		name := fmt.Sprintf("%04d", i)
		e.put(gatewayKeys+"valid"+name, gatewayKey{Hash: hashSecret(name)})
		e.put(gatewayKeys+"revoked"+name, gatewayKey{})
	}
	testkit.Must(t, records.Commit(authz.AsOperator(t.Context()), r.values, e.ops...))
	r.want(http.StatusInsufficientStorage, "POST", gatewayKeysPath, "", `{"name":"shop"}`)
	r.want(http.StatusNoContent, "DELETE", gatewayKeysPath+"/valid0000", "", "")
	r.gatewayKey("", "shop")
	if all := r.stored(); len(all) != 2*maxGatewayKeys || all[0].Key != gatewayKeys+"revoked0001" {
		t.Errorf("%d records, and the first is %s", len(all), all[0].Key)
	}
}

func TestRestoreNeverUndoesAChangeOfAGatewayKey(t *testing.T) {
	record := func(secret string) restore.Value {
		var e edit
		k := gatewayKey{Name: "shop", Parent: noParent}
		if secret != "" {
			k.Hash = hashSecret(secret)
		}
		e.put(gatewayKeys+"shop", k)
		return restore.Value{Data: e.ops[0].Value.Data, Exists: true}
	}
	var none restore.Value
	old, renewed, revoked := record("old"), record("new"), record("")
	token, other := tokenKeys+"1", gatewayKeys+"other"
	for name, row := range map[string]struct {
		key, here            string // the restored record, and another one of the cluster
		force                bool
		saved, current, want restore.Value
	}{
		"a lost key":              {other, token, false, old, none, old},
		"a saved revocation":      {other, token, false, revoked, none, revoked},
		"a revoked key":           {other, other, true, old, revoked, revoked},
		"a renewed key":           {other, other, true, old, renewed, renewed},
		"a later key":             {other, other, true, none, renewed, renewed},
		"forced, with a token":    {other, token, true, old, none, none},
		"a token, beside a key":   {token, other, true, old, none, old},
		"a key, beside other key": {gatewayKeys + "shop", other, true, old, none, old},
	} {
		c := restore.Change{Key: row.key, Saved: row.saved, Result: row.saved, Current: row.current}
		testkit.Must(t, restoreRule([]pinset.Value{{Key: row.here}}, row.force)(t.Context(), &c))
		if c.Result.Exists != row.want.Exists || !slices.Equal(c.Result.Data, row.want.Data) {
			t.Errorf("%s: %s, want %s", name, c.Result.Data, row.want.Data)
		}
	}
}
