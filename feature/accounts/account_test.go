package accounts

import (
	"encoding/json"
	"fmt"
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

// grant creates a token or user with a JSON object.
func (r *rig) grant(kind, body string) (made api.Grant) {
	r.t.Helper()
	r.decode(r.want(201, "POST", "/access/"+kind, adminToken, body), &made)
	return made
}

// Credentials come and go, and the account of a job stays.
func TestCredentialsActForAccounts(t *testing.T) {
	r := newRigs(t, 2, withAdmin)
	first := r[0].grant("tokens", `{"name": "ci", "scopes": ["pin"], "max_pins": 3}`)
	second := r[1].grant("tokens", `{"name": "ci 2", "for": "ci", "scopes": ["add", "pin"]}`)
	r[0].grant("users", `{"name": "ann", "for": "ci", "password": "correct horse", "scopes": ["pin"]}`)
	account := "token " + first.ID
	want := authz.Owner{Name: account, Confined: true, MaxPins: 3}
	for _, credential := range []string{"ann:correct horse", first.Token, second.Token} {
		want.NoFiles = looksLikeToken(credential)
		if got := ownerBehind(r[1], credential); got != want {
			t.Errorf("a credential for ci acts for %+v, want %+v", got, want)
		}
	}
	r[0].want(200, "PUT", "/access/tokens/"+second.ID, adminToken, `{"max_pins": 4}`)
	if got := ownerBehind(r[1], first.Token); got.MaxPins != 4 {
		t.Errorf("the quota is not that of the account: %+v", got)
	}
	r[0].want(204, "DELETE", "/access/users/ann", adminToken, "")
	for _, id := range []string{first.ID, second.ID} {
		r[1].want(204, "DELETE", "/access/tokens/"+id, adminToken, "")
	}
	next := r[0].grant("tokens", `{"name": "ci", "scopes": ["pin"]}`)
	if want.MaxPins = 4; ownerBehind(r[1], next.Token) != want || next.Account != account {
		t.Errorf("after the renewal ci acts for %+v", ownerBehind(r[1], next.Token))
	}
}

// Tokens of several people may have the same name. Only one that nobody uses any more is continued.
func TestEqualNamesAreNotOneAccount(t *testing.T) {
	r := newRigs(t, 1, withAdmin)[0]
	const laptop = `{"name": "laptop", "scopes": ["pin"]}`
	ann, bob := r.grant("tokens", laptop), r.grant("tokens", laptop)
	if ann.Account == bob.Account {
		t.Errorf("both act for %s", ann.Account)
	}
	got := r.want(409, "POST", "/access/tokens", adminToken,
		`{"name": "x", "for": "laptop", "scopes": ["pin"]}`)
	if !strings.Contains(got, ann.Account) || !strings.Contains(got, bob.Account) {
		t.Errorf("the refusal names no IDs: %s", got)
	}
	r.want(204, "DELETE", "/access/tokens/"+bob.ID, adminToken, "")
	if next := r.grant("tokens", laptop); next.Account != bob.Account {
		t.Errorf("bob's new token acts for %s, want %s", next.Account, bob.Account)
	}
	if got := r.grant("tokens", fmt.Sprintf(`{"name": "x", "for": %q, "scopes": ["pin"]}`,
		ann.Account)); got.Account != ann.Account {
		t.Errorf("with an ID the token acts for %s, want %s", got.Account, ann.Account)
	}
	made := r.grant("tokens", `{"name": "x", "for": "website", "scopes": ["pin"]}`)
	if again := r.grant("tokens", `{"name": "y", "for": "website", "scopes": ["pin"]}`); !strings.
		HasPrefix(made.Account, randomAccountPrefix) || made.Account != again.Account {
		t.Errorf("a new account: %s, then %s", made.Account, again.Account)
	}
	operator := r.grant("tokens", `{"name": "ops", "for": "cluster", "scopes": ["pin"]}`)
	if got := ownerBehind(r, operator.Token); got != (authz.Owner{Confined: true}) {
		t.Errorf("a token for the cluster acts for %+v", got)
	}
	r.want(400, "PUT", "/access/tokens/"+operator.ID, adminToken, `{"max_pins": 1}`)
}

// A new user gets no earlier account, whatever has had its name, unless the request names one.
func TestNewUserWithAFormerName(t *testing.T) {
	r := newRigWithS3(t)
	const kim = `{"name": "kim", "password": "correct horse", "scopes": ["pin"]`
	token := r.grant("tokens", `{"name": "kim", "scopes": ["pin"]}`)
	r.want(204, "DELETE", "/access/tokens/"+token.ID, adminToken, "")
	earlier := []string{token.Account}
	for _, after := range []string{"a token", "a user", "a user with an S3 key"} {
		made := r.grant("users", kim+"}")
		r.want(200, "PUT", "/access/users/kim", adminToken, `{"max_pins": 4}`)
		if got := ownerBehind(r, "kim:correct horse").Name; got != made.Account ||
			slices.Contains(earlier, got) {
			t.Errorf("after %s, kim acts for %s, want %s and none of %q", after, got, made.Account, earlier)
		}
		if earlier = append(earlier, made.Account); after == "a user" {
			r.addKey(made.Account)
		}
		r.want(204, "DELETE", "/access/users/kim", adminToken, "")
	}
	if next := r.grant("tokens", `{"name": "kim", "scopes": ["pin"]}`); next.Account != token.Account {
		t.Errorf("the token kim acts for %s, want %s", next.Account, token.Account)
	}
	if back := r.grant("users", kim+`, "for": "user kim"}`); back.Account != earlier[1] {
		t.Errorf("with the old account named, kim acts for %s, want %s", back.Account, earlier[1])
	}
}

// Records of an earlier release have no account, and its peers change quotas only there.
func TestAccountsOfEarlierCredentials(t *testing.T) {
	r := newRigs(t, 1, withAdmin)[0]
	made := r.grant("tokens", `{"name": "ci", "scopes": ["pin"], "max_pins": 3}`)
	store := func(limit int) {
		t.Helper()
		hash, err := json.Marshal(hashSecret(made.Token))
		testkit.Must(t, err)
		data := fmt.Appendf(nil, `{"version":1,"name":"ci","scopes":["pin"],"hash":%s,"max_pins":%d}`,
			hash, limit)
		err = records.Commit(authz.AsOperator(t.Context()), r.values,
			pinset.SetValueOp(tokenKeys+made.ID, data),
			pinset.SetValueOp(changeKey, nil))
		testkit.Must(t, err)
		r.want(200, "GET", "/access/tokens", adminToken, "") // reads it
	}
	owner := func(token string) string {
		o := ownerBehind(r, token)
		return fmt.Sprint(o.Name, o.MaxPins)
	}
	store(5)
	if got := owner(made.Token); got != "token "+made.ID+"5" {
		t.Errorf("after a change by an earlier release: %s", got)
	}
	testkit.Must(t, records.Commit(authz.AsOperator(t.Context()), r.values,
		pinset.DelValueOp(accountKeys+made.Account)))
	store(6)
	r.want(204, "DELETE", "/access/tokens/"+made.ID, adminToken, "")
	next := r.grant("tokens", `{"name": "ci", "scopes": ["pin"]}`)
	if got := owner(next.Token); got != "token "+made.ID+"6" {
		t.Errorf("after the renewal: %s", got)
	}
}

// A restore keeps the credentials of the cluster, and brings back none that it may have revoked.
func TestRestoreOfCredentials(t *testing.T) {
	ann := []string{changeKey, userKeys + "ann", accountKeys + "user ann"}
	revoked := []string{changeKey, accountKeys + "token 1"}
	for _, c := range []struct {
		key         string
		here        []string
		force, want bool
	}{
		{tokenKeys + "1", nil, false, true}, {tokenKeys + "1", nil, true, true},
		{tokenKeys + "1", ann, false, true}, {tokenKeys + "1", ann, true, false},
		{personKeys + "1", ann, true, false}, {s3Keys + "1", ann, true, false},
		{tokenKeys + "1", revoked, false, false}, {tokenKeys + "1", revoked, true, false},
		{tokenKeys + "2", revoked, false, true},
		{userKeys + "ann", ann, false, false}, {accountKeys + "token 1", ann, true, true},
		{accountKeys + "user ann", ann, true, false}, {changeKey, ann, true, true},
	} {
		saved := restore.Value{Data: []byte("{}"), Exists: true}
		change := restore.Change{Key: c.key, Saved: saved, Result: saved}
		var here []pinset.Value
		for _, key := range c.here {
			here = append(here, pinset.Value{Key: key})
			change.Current.Exists = change.Current.Exists || key == c.key
		}
		err := restoreRule(here, c.force)(t.Context(), &change)
		if got := change.Result.Data != nil; err != nil || got != c.want {
			t.Errorf("%s, force %t, beside %q: %t, %v, want %t", c.key, c.force, c.here, got, err, c.want)
		}
	}
}

// Lists show "the operator" as a name. Whoever types it learns the ID, and creates no account.
func TestOperatorIsNamedByID(t *testing.T) {
	r := newRigs(t, 1, withAdmin)[0]
	r.grant("tokens", `{"name": "ci", "scopes": ["pin"]}`)
	for _, c := range []struct{ method, path, body string }{
		{"POST", "tokens", `{"name": "x", "for": "the operator", "scopes": ["pin"]}`},
		{"POST", "accounts/ci/give", `{"to": "the operator"}`},
		{"POST", "accounts/the%20operator/give", `{"to": "ci"}`},
		{"PUT", "accounts/the%20operator", `{"max_pins": 1}`},
	} {
		got := r.want(400, c.method, "/access/"+c.path, adminToken, c.body)
		if !strings.Contains(got, api.OperatorID) {
			t.Errorf("%s %s: got %s, want the operator's ID", c.method, c.path, got)
		}
	}
}
