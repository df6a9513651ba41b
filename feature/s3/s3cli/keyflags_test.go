package s3cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

// A key gets a warning if its flags do not fit its bucket. Standard output has only the variables.
func TestKindOfNewKey(t *testing.T) {
	for _, c := range []struct{ flags, kind, warning string }{
		{"", "", ""},
		{"--bucket=later --for=kim", "", ""},
		{"--private", api.Private, ""},
		{"--on-ipfs", api.OnIPFS, ""},
		{"--bucket=photos", "", ""},
		{"--bucket=photos --private", api.Private, "underlay s3 private photos"},
		{"--bucket=later --objects-only", "", "cannot create it"},
	} {
		var asked api.S3KeyRequest
		stdout, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodPost {
				fmt.Fprint(w, `[{"name":"photos","account":"kim","kind":"on-ipfs"}]`)
				return
			}
			if err := json.NewDecoder(r.Body).Decode(&asked); err != nil {
				t.Error(err)
			}
			_ = json.NewEncoder(w).Encode(api.S3Key{Endpoint: "http://s3",
				Grant: api.Grant{ID: "KEY", Account: "kim", Scopes: asked.Scopes, Kind: asked.Kind,
					Bucket: asked.Bucket, ObjectsOnly: asked.ObjectsOnly != nil}})
		}, strings.Fields("s3 key create -q "+c.flags)...)
		if code != 0 || asked.Kind != c.kind || !strings.Contains(stderr, c.warning) ||
			c.warning == "" && stderr != "" ||
			strings.Count(stdout, "export ") != strings.Count(stdout, "\n") {
			t.Errorf("%+v: exit code %d, kind %q, %q, %q", c, code, asked.Kind, stdout, stderr)
		}
	}
}

// key update sends only the flags that were given.
func TestKeyUpdate(t *testing.T) {
	for flags, want := range map[string]string{
		"--private":           `{"kind":"private"}`,
		"--no-delete=false":   `{"no_delete":false}`,
		"--objects-only":      `{"objects_only":true}`,
		"--private --on-ipfs": "", "--private=false": "", "": "",
	} {
		var body []byte
		_, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ = io.ReadAll(r.Body)
			fmt.Fprint(w, `{}`)
		}, strings.Fields("s3 key update KEY "+flags)...)
		if strings.TrimSpace(string(body)) != want || (code == 0) != (want != "") {
			t.Errorf("%s: sent %s, want %s; exit code %d, %q", flags, body, want, code, stderr)
		}
	}
}
