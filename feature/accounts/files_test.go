package accounts

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
)

// The restriction is in effect for new tokens of other accounts, and for all that they derive.
func TestWhoLacksFiles(t *testing.T) {
	r := newRigs(t, 1, withAdmin)[0]
	r.finishUpgrade()
	const both = `"scopes": ["add", "pin"]`
	for i, c := range []struct {
		kind, fields, update string
		lacks                bool
	}{
		{"tokens", both, "", true},
		{"tokens", both + `, "for": "shop"`, `"max_pins": 1`, true},
		{"tokens", both + `, "files": false`, "", true},
		{"tokens", both + `, "files": true`, `"max_pins": 1`, false},
		{"tokens", both, `"files": true`, false},
		{"tokens", both + `, "for": "cluster"`, "", false},
		{"tokens", both + `, "for": "cluster"`, `"for": "shop"`, true},
		{"tokens", both + `, "files": true`, `"files": false`, true},
		{"tokens", `"scopes": ["admin"]`, "", true},
		{"tokens", `"scopes": ["admin"], "files": true`, "", false},
		{"tokens", `"scopes": ["admin"], "for": "cluster"`, "", false},
		{"users", both + `, "password": "correct horse"`, "", false},
	} {
		name := fmt.Sprint("name", i)
		made := r.grant(c.kind, fmt.Sprintf(`{"name": %q, %s}`, name, c.fields))
		path, credential := "/access/tokens/"+made.ID, made.Token
		if c.kind == "users" {
			path, credential = "/access/users/"+name, name+":correct horse"
		}
		var issued, listed api.Grant
		r.decode(r.want(200, "POST", "/token", credential, ""), &issued)
		session := r.signIn("", issued.Token)
		r.decode(r.want(200, "PUT", path, adminToken, "{"+c.update+"}"), &listed)
		got := map[string]bool{"itself": ownerBehind(r, credential).NoFiles, "its record": listed.NoFiles,
			"its short-lived token": ownerBehind(r, issued.Token).NoFiles}
		r.inSession(session, func(q *http.Request) {
			got["its session"] = authz.OwnerOf(q.Context()).NoFiles
		})
		for what, lacks := range got {
			if lacks != c.lacks {
				t.Errorf("%s, then %s: %s lacks the files: %t", c.fields, c.update, what, lacks)
			}
		}
	}
}

// The previous release reads the record, because it has the old version and only known scopes.
func TestStoredRestriction(t *testing.T) {
	r := newRigs(t, 1, withAdmin)[0]
	id, _ := r.token(adminToken, `"add", "pin"`)
	stored, err := r.values.Value(t.Context(), tokenKeys+id)
	testkit.Must(t, err)
	for _, part := range []string{`"version":1,`, `"scopes":["pin","add"]`, `"no_files":true`} {
		if !strings.Contains(string(stored.Data), part) {
			t.Errorf("the record lacks %s: %s", part, stored.Data)
		}
	}
}

func TestOptionFilesIsAppliedOrRefused(t *testing.T) {
	r := newRigWithS3(t)
	id, _ := r.token(adminToken, `"add", "pin"`, `"files": true`)
	for _, c := range [][3]string{
		{"POST", "tokens", `{"name": "x", "scopes": ["add"], "files": true}`},
		{"POST", "users", `{"name": "x", "password": "correct horse", "scopes": ["add", "pin"], "files": true}`},
		{"POST", "s3keys", `{"files": true}`},
		{"PUT", "tokens/" + id, `{"files": false, "for": "cluster"}`},
	} {
		if got := r.want(400, c[0], "/access/"+c[1], adminToken, c[2]); !strings.Contains(got, "files: ") {
			t.Errorf("%q: %s", c, got)
		}
	}
	r.want(409, "PUT", "/access/tokens/"+id, adminToken, `{"files": false}`)
	r.finishUpgrade()
	r.want(200, "PUT", "/access/tokens/"+id, adminToken, `{"files": false}`)
}

func (r *rig) finishUpgrade() {
	r.t.Helper()
	finish := fmt.Appendf(nil, `{"version":1,"capability":%d}`, capability.Current)
	testkit.Must(r.t, records.Commit(authz.AsOperator(r.t.Context()), r.values,
		pinset.SetValueOp(capability.FinishKey, finish)))
}
