package accountscli

import (
	"fmt"
	"io"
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

// Commands send the right requests, and print a token only when it is created.
func TestTokens(t *testing.T) {
	var got []string
	server := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/access/accounts" {
			fmt.Fprint(w, `[{"id":"token 5f0c","name":"job","credentials":["token 5f0c"]}]`)
			return
		}
		body, _ := io.ReadAll(r.Body)
		got = append(got, strings.TrimSpace(r.Method+" "+r.URL.RequestURI()+" "+string(body)))
		switch {
		case r.Method == http.MethodPost:
			w.WriteHeader(http.StatusCreated)
			fmt.Fprint(w,
				`{"id":"5f0c","name":"ci","scopes":["add","pin"],"created":"2026-03-01T12:00:00Z","created_by":"anybody","token":"ul_secret"}`)
		case r.Method == http.MethodDelete && r.URL.Query().Get("force") == "":
			w.WriteHeader(http.StatusConflict)
			fmt.Fprint(w, `{"code":409,"message":"it is the last one; use force=true"}`)
		case r.Method == http.MethodDelete:
			w.WriteHeader(http.StatusNoContent)
		case strings.HasSuffix(r.URL.Path, "/self"):
			fmt.Fprint(w, `{"kind":"token","id":"5f0c","name":"ci","scopes":["add"]}`)
		default:
			fmt.Fprint(w,
				`[{"id":"5f0c","name":"ci","scopes":["add","pin"],"created":"2026-03-01T12:00:00Z","created_by":"user ann","expires":"2001-01-01T00:00:00Z"}]`)
		}
	}
	for _, test := range []struct {
		args         []string
		stdout, note string
		code         int
		request      string
	}{
		{[]string{"token", "create", "--scope=add,pin", "--expire-in=720h", "ci"},
			"ul_secret\n", "5f0c", 0,
			`POST /access/tokens {"name":"ci","scopes":["add","pin"],"expire_in":"720h0m0s"}`},
		{[]string{"token", "create", "-q", "--scope=add", "ci"}, "ul_secret\n", "", 0,
			`POST /access/tokens {"name":"ci","scopes":["add"]}`},
		{[]string{"token", "create", "-q", "--scope=add,pin", "--files", "ci"}, "ul_secret\n", "", 0,
			`POST /access/tokens {"name":"ci","scopes":["add","pin"],"files":true}`},
		{[]string{"token", "create", "-q", "--scope=add,pin", "--files=false", "ci"}, "ul_secret\n", "",
			0, `POST /access/tokens {"name":"ci","scopes":["add","pin"],"files":false}`},
		{[]string{"token", "ls", "-q"}, "5f0c\n", "", 0, "GET /access/tokens"},
		{[]string{"token", "rm", "5f0c"}, "", "--force", 1, "DELETE /access/tokens/5f0c"},
		{[]string{"token", "rm", "--force", "5f0c"}, "revoked 5f0c\n", "", 0,
			"DELETE /access/tokens/5f0c?force=true"},
		{[]string{"token", "self"}, "token 5f0c ci: add, expires never\n", "", 0, "GET /access/self"},
		{[]string{"token", "create", "ci"}, "", "--scope", 2, ""},
	} {
		got = nil
		stdout, stderr, code := command(t, server, test.args...)
		if stdout != test.stdout || !strings.Contains(stderr, test.note) || code != test.code ||
			strings.Join(got, "") != test.request {
			t.Errorf("%v: exit code %d, %q, %q, sent %q", test.args, code, stdout, stderr, got)
		}
	}
	stdout, _, _ := command(t, server, "token", "ls")
	if !strings.Contains(stdout, "add,pin") || !strings.Contains(stdout, "user ann") ||
		!strings.Contains(stdout, "now") {
		t.Errorf("token ls: %s", stdout)
	}
}
