package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// Messages show the name of an account, or its ID if the caller may not list accounts.
func TestAccountsAreShownByName(t *testing.T) {
	for _, args := range []string{"s3 key create", "names give site shop"} {
		for status, want := range map[int]string{200: "shop", 403: "token 5f0c"} {
			stdout, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/access/accounts" {
					w.WriteHeader(status)
					fmt.Fprint(w, `[{"id":"token 5f0c","name":"shop"}]`)
					return
				}
				fmt.Fprint(w, `{"id":"KEY","label":"site","account":"token 5f0c"}`)
			}, strings.Fields(args)...)
			if code != 0 || !strings.Contains(stdout+stderr, want) {
				t.Errorf("%s, status %d: exit code %d, %q, %q, want %q", args, status, code, stdout,
					stderr, want)
			}
		}
	}
}

// pin rm says so when it removes the pin of the CID's other version.
func TestUnpinOfOtherVersion(t *testing.T) {
	const (
		v0 = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"
		v1 = "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"
	)
	for given, wantNote := range map[string]bool{v0: true, v1: false} {
		stdout, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete && r.URL.Path != "/pins/"+v1 {
				w.WriteHeader(http.StatusNotFound)
			}
			fmt.Fprintf(w, `{"cid":%q}`, v1)
		}, "pin", "rm", given)
		noted := strings.Contains(stderr, v0) && strings.Contains(stderr, v1)
		if code != 0 || stdout != "unpinned "+v1+"\n" || noted != wantNote {
			t.Errorf("%s: exit code %d, %q, %q", given, code, stdout, stderr)
		}
	}
}
