package sitescli

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/underlay/underlay/cli"
)

// certs renew takes a pasted address, and a refusal does not mean that the peer is unreachable.
func TestRenewal(t *testing.T) {
	for arg, want := range map[string]int{"www.example.org": cli.ExitFailed, "a/b": cli.ExitUsage,
		"https://WWW.example.org/": cli.ExitFailed, "https://www.example.org/a": cli.ExitUsage} {
		_, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/certificates/www.example.org/renew" {
				t.Errorf("%s: unexpected %s", arg, r.URL.Path)
			}
			w.WriteHeader(http.StatusTooManyRequests)
			fmt.Fprint(w, `{"code":429,"message":"renewed too often","error_code":"renewal_limit"}`)
		}, "certs", "renew", arg)
		if code != want || strings.Contains(stderr, "too often") != (want == cli.ExitFailed) {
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

// Only --force takes a domain from a name.
func TestSetKeepsHosts(t *testing.T) {
	for flags, changes := range map[string]bool{
		"--host=b.test": false, "--host=": false, "--host=b.test --force": true,
		"--host=https://A.test/,b.test": true, "--keep=3": true,
	} {
		var changed atomic.Bool
		_, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				changed.Store(true)
			}
			fmt.Fprint(w, `{"label":"shop","hosts":["a.test"]}`)
		}, strings.Fields("names set shop "+flags)...)
		if changed.Load() != changes || (code == 0) != changes ||
			strings.Contains(stderr, "--force") == changes {
			t.Errorf("%s: changed: %t, exit code %d, %q", flags, changed.Load(), code, stderr)
		}
	}
}
