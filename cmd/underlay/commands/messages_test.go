package commands

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/feature/moves/pinlist"
)

// Messages show the name of an account, or its ID if the caller may not list accounts.
func TestAccountsAreShownByName(t *testing.T) {
	for _, args := range []string{"s3 key create", "names give site shop"} {
		for status, want := range map[int]string{200: "shop", 403: "token 5f0c"} {
			stdout, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/access/directory" || r.URL.Path == "/access/accounts" {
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

// A repeated pin rm must not remove the pin of the CID's other version, and names it instead.
func TestUnpinOfOtherVersion(t *testing.T) {
	const (
		v0 = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"
		v1 = "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"
	)
	for given, want := range map[string]int{v0: cli.ExitNotFound, v1: 0} {
		stdout, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete && r.URL.Path != "/pins/"+v1 {
				w.WriteHeader(http.StatusNotFound)
				fmt.Fprint(w, `{"code":404,"message":"not pinned"}`)
				return
			}
			fmt.Fprintf(w, `{"cid":%q}`, v1)
		}, "pin", "rm", given)
		if code != want || (stdout == "unpinned "+v1+"\n") != (want == 0) ||
			strings.Contains(stderr, "pin rm "+v1) != (want != 0) {
			t.Errorf("%s: exit code %d, %q, %q", given, code, stdout, stderr)
		}
	}
}

// A script must not take the first page of a service's pins for all of them.
func TestListWithAnotherPageFails(t *testing.T) {
	var changed atomic.Bool
	said := pinMany(t, strings.NewReader(`{"pins":["bafkqaalb"],"next_page_token":"t"}`),
		func() { changed.Store(true) })
	if !changed.Load() || !strings.HasSuffix(said, pinlist.ErrMorePages.Error()) {
		t.Errorf("changed: %t, said %q", changed.Load(), said)
	}
}

// An unset variable of a shell must not stand for the current directory, nor a pasted flag for a
// name.
func TestSlipsInArguments(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"add", ""}, "argument 1 is empty"},
		{[]string{"adopt", ""}, "argument 1 is empty"},
		{[]string{"add", "doc.go", ""}, "argument 2 is empty"},
		{[]string{"ls", ""}, "argument 1 is empty"},
		{[]string{"verify", ""}, "argument 1 is empty"},
		{[]string{"pin", "ls", "—json"}, "type --json"},
		{[]string{"pin", "recover", "—all"}, "type --all"},
		{[]string{"backup", ""}, "BACKUP_TO"},
		{[]string{"status", "—json"}, "type --json"},
		{[]string{"pin", "add", "–name=x", "bafkqaaa"}, "type --name"},
		{[]string{"pin", "add", "--expire-in", "6M", "bafkqaaa"}, "months"},
	} {
		_, stderr, code := command(t, func(_ http.ResponseWriter, r *http.Request) {
			t.Errorf("%q: unexpected %s %s", c.args, r.Method, r.URL.Path)
		}, c.args...)
		if code != cli.ExitUsage || !strings.Contains(stderr, c.want) {
			t.Errorf("%q: exit code %d, %q, want %q", c.args, code, stderr, c.want)
		}
	}
}

// Warnings about a new credential are printed even with --quiet, which most scripts use.
func TestWarningsOfNewCredentials(t *testing.T) {
	answers := map[string]string{
		"/buckets":          `[{"name":"photos","account":"user ann"}]`,
		"/access/accounts":  `[{"id":"user kim","name":"kim"}]`,
		"/access/directory": `[{"id":"user kim","name":"kim"}]`,
		"/access/s3keys": `{"account":"user kim","scopes":["add","pin"],"endpoint":"http://s3",
			"default_kind":"private"}`,
	}
	for args, want := range map[string]string{
		"s3 key create --bucket later":            "later does not exist",
		"s3 key create --bucket photos --for kim": "only if a policy",
		"s3 key create --bucket later --for kim":  "",
	} {
		_, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, answers[r.URL.Path])
		}, append(strings.Fields(args), "-q")...)
		if code != 0 || !strings.Contains(stderr, want) || want == "" && stderr != "" {
			t.Errorf("%s: exit code %d, %q, want %q", args, code, stderr, want)
		}
	}
}

// An erasure says what may keep the bytes, and fails if a peer may.
func TestEraseNamesTheRemainingCopies(t *testing.T) {
	_, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ipfs/erase" {
			t.Errorf("the request is for %s", r.URL)
		}
		fmt.Fprint(w, `{"backups_until":"2030-02-01T00:00:00Z","peers":[{"name":"b","error":"is down"},
			{"name":"a","cold_until":"2030-01-09T00:00:00Z"}]}`)
	}, "gc", "--erase")
	for _, want := range []string{"until about 2030-01-09", "b: is down",
		"about 2030-02-01 if you run it now and its snapshot is complete"} {
		if code == 0 || !strings.Contains(stderr, want) {
			t.Errorf("exit code %d, %q, want a failure with %q", code, stderr, want)
		}
	}
}
