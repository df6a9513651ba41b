package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// The commands that revoke and create a credential print the effect on its account.
func TestNotesAboutAccounts(t *testing.T) {
	answers := map[string]string{
		"GET /access/accounts": `[
			{"id": "token 11", "name": "ci", "credentials": ["s3 K1", "s3 K2", "token 11", "user ann"]},
			{"id": "token 22", "name": "alone", "credentials": ["token 22"]},
			{"id": "token 33", "name": "pair", "credentials": ["token 33", "token 44"]},
			{"id": "token 55", "name": "expired", "credentials": ["s3 K3"]}]`,
		"GET /access/tokens": `[{"id": "55", "account": "token 55"}]`,
	}
	server := func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		fmt.Fprint(w, answers[r.Method+" "+r.URL.Path])
	}
	for _, c := range []struct{ args, made, stdout, note string }{
		{"token rm 11", "", "revoked 11\n", `"underlay s3 key rm K1 K2" and "underlay user rm ann"`},
		{"user rm --json ann", "", `{"name":"ann","revoked":true}` + "\n", `"underlay token rm 11"`},
		{"user rm -q ann", "", "", `"underlay s3 key rm K1 K2"`},
		{"token rm 55", "", "revoked 55\n", `"underlay s3 key rm K3"`},
		{"token rm 22", "", "revoked 22\n", ""},
		{"token rm 33 44", "", "revoked 33\nrevoked 44\n", ""},
		{"token create -q --scope=pin new", `"name": "new", "account": "token 99"`, "ul_x\n", ""},
		{"token create -q --scope=pin ci", `"name": "ci", "account": "token 99"`, "ul_x\n",
			`--for "token 11"`},
		{"token create --scope=pin expired", `"name": "expired", "account": "token 55"`, "ul_x\n",
			"the account of an earlier token"},
		{"token create -q --scope=pin --for=pair ci", `"name": "ci", "account": "token 33"`, "ul_x\n",
			""},
	} {
		answers["POST /access/tokens"] = `{"id": "99", "token": "ul_x", ` + c.made + `}`
		stdout, stderr, code := command(t, server, strings.Fields(c.args)...)
		if code != 0 || stdout != c.stdout || !strings.Contains(stderr, c.note) ||
			c.note == "" && stderr != "" {
			t.Errorf("%s: exit code %d, %q, %q", c.args, code, stdout, stderr)
		}
	}
}
