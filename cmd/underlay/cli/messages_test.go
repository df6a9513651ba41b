package cli

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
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
		if code != exitUsage || !strings.Contains(stderr, c.want) {
			t.Errorf("%q: exit code %d, %q, want %q", c.args, code, stderr, c.want)
		}
	}
}

// The usage line of a command decides how many arguments it takes.
func TestArgumentsOfUsage(t *testing.T) {
	for use, want := range map[string][4]bool{ // by the number of arguments
		"ls":                  {true, false, false, false},
		"give FROM TO":        {false, false, true, false},
		"rollback NAME [CID]": {false, true, true, false},
		"rm NAME|CID...":      {false, true, true, true},
		"verify [PEER...]":    {true, true, true, true},
	} {
		for n, accepted := range want {
			if err := argumentsOf(use)(nil, make([]string, n)); (err == nil) != accepted {
				t.Errorf("%s with %d arguments: %v", use, n, err)
			}
		}
	}
}

// Warnings about a new credential are printed even with --quiet, which most scripts use.
func TestWarningsOfNewCredentials(t *testing.T) {
	answers := map[string]string{
		"/buckets":         `[{"name":"photos","account":"user ann"}]`,
		"/access/accounts": `[{"id":"user kim","name":"kim"}]`,
		"/access/s3keys": `{"account":"user kim","scopes":["add","pin"],"endpoint":"http://s3",
			"default_kind":"private"}`,
		"/access/users": `{"name":"kim","account":"user kim"}`,
	}
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("correct horse"), 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"s3 key create --bucket later":                         "later does not exist",
		"s3 key create --bucket photos --for kim":              "only if a policy",
		"s3 key create --bucket later --for kim":               "",
		"user add kim --scope=pin --password-file=" + password: "of an earlier user",
	} {
		_, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, answers[r.URL.Path])
		}, append(strings.Fields(args), "-q")...)
		if code != 0 || !strings.Contains(stderr, want) || want == "" && stderr != "" {
			t.Errorf("%s: exit code %d, %q, want %q", args, code, stderr, want)
		}
	}
}

// certs renew takes a pasted address, and a refusal does not mean that the peer is unreachable.
func TestRenewal(t *testing.T) {
	for arg, want := range map[string]int{"www.example.org": exitFailed, "a/b": exitUsage,
		"https://WWW.example.org/": exitFailed, "https://www.example.org/a": exitUsage} {
		_, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/certificates/www.example.org/renew" {
				t.Errorf("%s: unexpected %s", arg, r.URL.Path)
			}
			w.WriteHeader(http.StatusTooManyRequests)
			fmt.Fprint(w, `{"code":429,"message":"renewed too often"}`)
		}, "certs", "renew", arg)
		if code != want || strings.Contains(stderr, "too often") != (want == exitFailed) {
			t.Errorf("%s: exit code %d, %q, want %d", arg, code, stderr, want)
		}
	}
}

// A domain that works is of no use while its name is taken down or denied.
func TestCheckOfNameThatIsDown(t *testing.T) {
	for name, want := range map[string]string{
		`{"label":"shop","ipns":"k1"}`:           "",
		`{"label":"shop","ipns":"k1","gone":{}}`: "shop is taken down",
		`{"label":"shop","ipns":"k12"}`:          "the rule /ipns/k12 still denies",
	} {
		answers := map[string]string{"/names/shop": name, "/deny": `[{"rule":"/ipns/k12"}]`,
			"/names/shop/domains": `[{"state":"works"}]`}
		stdout, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, answers[r.URL.Path])
		}, "names", "check", "-q", "shop")
		if code != 0 || stdout != "works\n" || !strings.Contains(stderr, want) ||
			want == "" && stderr != "" {
			t.Errorf("%s: exit code %d, %q, %q, want %q", name, code, stdout, stderr, want)
		}
	}
}
