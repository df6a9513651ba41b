package accounts

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// unsealed stores the secrets of S3 keys as they are.
type unsealed struct{}

func (unsealed) Seal(_ string, secret []byte) []byte { return secret }

func (unsealed) Open(_ string, sealed []byte) ([]byte, error) { return sealed, nil }

func newRigWithS3(t *testing.T) *rig {
	return newRigs(t, 1, func(o *Options) {
		withAdmin(o)
		o.S3.Sealer = unsealed{}
	})[0]
}

// addKey gives an account an S3 key.
func (r *rig) addKey(account string) { r.grant("s3keys", fmt.Sprintf(`{"for": %q}`, account)) }

// A token's successor gets its account, unless another credential may have succeeded it already.
func TestRenewedTokenBesideOtherCredentials(t *testing.T) {
	r := newRigWithS3(t)
	const full, publish = `"scopes": ["pin"]`, `"scopes": ["publish:site"]`
	for i, c := range []struct {
		name          string
		scopes        string // of the token and its successor
		kind, remains string // the other credential; NAME is the name of the token
		inherits      bool
	}{
		{"an S3 key", full, "s3keys", `"name": "key"`, true},
		{"an S3 key of the same name", full, "s3keys", `"name": "NAME"`, true},
		{"a publisher with an S3 key", publish, "s3keys", `"name": "key"`, true},
		{"a publish token", full, "tokens", `"name": "deploy", ` + publish, true},
		{"a publish token of the same name", full, "tokens", `"name": "NAME", ` + publish, false},
		{"a publisher's successor", publish, "tokens", `"name": "deploy", ` + publish, false},
		{"another token", full, "tokens", `"name": "runner", ` + full, false},
		{"a user", full, "users", `"name": "NAME", "password": "correct horse", ` + full, false},
	} {
		for _, end := range []string{"revoked", "expired"} {
			name := fmt.Sprint(end, i)
			old := r.grant("tokens", fmt.Sprintf(`{"name": %q, "expire_in": "1h", %s}`, name, c.scopes))
			remains := strings.ReplaceAll(c.remains, "NAME", name)
			r.grant(c.kind, fmt.Sprintf(`{"for": %q, %s}`, old.Account, remains))
			if c.scopes == full { // a session is such a token too
				r.want(200, "POST", "/token", old.Token, "")
			}
			if end == "revoked" {
				r.want(204, "DELETE", "/access/tokens/"+old.ID, adminToken, "")
			} else {
				r.clockOffset.Add(int64(2 * time.Hour))
			}
			next := r.grant("tokens", fmt.Sprintf(`{"name": %q, %s}`, name, c.scopes))
			if got := next.Account == old.Account; got != c.inherits {
				t.Errorf("%s, %s: the new token has the account: %t, want %t", c.name, end, got,
					c.inherits)
			}
		}
	}
}

// A token never takes over an S3 key's account, even with the same name.
func TestTokenDoesNotGetTheAccountOfAKey(t *testing.T) {
	r := newRigWithS3(t)
	key := r.grant("s3keys", `{"for": "backups"}`)
	token := r.grant("tokens", `{"name": "backups", "scopes": ["pin"]}`)
	if token.Account == key.Account {
		t.Errorf("both act for %s", key.Account)
	}
}

// Of two accounts with one name, the one without any credential is continued.
func TestRenewalPrefersTheUnusedAccount(t *testing.T) {
	r := newRigWithS3(t)
	const ci = `{"name": "ci", "scopes": ["pin"]}`
	withKey, unused := r.grant("tokens", ci), r.grant("tokens", ci)
	r.addKey(withKey.Account)
	r.want(204, "DELETE", "/access/tokens/"+withKey.ID, adminToken, "")
	r.want(204, "DELETE", "/access/tokens/"+unused.ID, adminToken, "")
	if next := r.grant("tokens", ci); next.Account != unused.Account {
		t.Errorf("the new token acts for %s, want %s", next.Account, unused.Account)
	}
}
