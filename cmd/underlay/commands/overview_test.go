package commands

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// The features' fields and lines have fixed places among those of the core.
func TestStatusWithFeatures(t *testing.T) {
	peer := func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, map[string]string{
			"/buckets":  `[{"name":"a","kind":"private"},{"name":"b","unchosen":true}]`,
			"/overview": `{"leader":"1","counts":{},"backup":{"filling":true}}`,
		}[r.URL.Path])
	}
	for flag, pattern := range map[string]string{
		"--json": `^\{"api":.*"peers":null,"buckets":\["a","b"\],"unchosen_buckets":\["b"\],` +
			`"alerts":null,"may_lose":null,"backup":\{.*"age":null\}\}\n$`,
		"--json=false": `\nLeader .*\nBuckets 2: a, b\n {8}Everybody can read .*\nPins .*\n` +
			` {8}\S.*\n {8}\S.*\nBackup  \S`,
	} {
		stdout, stderr, _ := command(t, peer, "status", flag)
		if !regexp.MustCompile(pattern).MatchString(stdout) {
			t.Errorf("%s: %s%s", flag, stdout, stderr)
		}
	}
}

func TestStatusPrintsASharedRemedyOnce(t *testing.T) {
	peer := func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, map[string]string{
			"/buckets": `[]`,
			"/overview": `{"counts":{},"alerts":[{"text":"a","repair":"x"},{"text":"b","repair":"x"},` +
				`{"text":"c","repair":"y"},{"text":"d"}]}`,
		}[r.URL.Path])
	}
	stdout, stderr, _ := command(t, peer, "status")
	if want := "\n\n! a\n! b\n  x\n! c\n  y\n! d\n"; !strings.HasSuffix(stdout, want) {
		t.Errorf("got %q and %q, want the end %q", stdout, stderr, want)
	}
}

// The command counts a large pinset neither itself, nor as empty.
func TestStatusWhilePinsAreCounted(t *testing.T) {
	peer := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/pins" {
			t.Error("the command reads all pins")
		}
		fmt.Fprint(w, map[string]string{"/buckets": `[]`,
			"/overview": `{"pins":20000,"peers":[{"name":"one"}]}`}[r.URL.Path])
	}
	for flag, pattern := range map[string]string{
		"--json":       `"total":20000,"held":0,"in_progress":20000,.*"counting":true`,
		"--json=false": `(?s)Pins +20000: not counted yet\n.*one +\w+ +0 +- +- +- `,
	} {
		stdout, stderr, _ := command(t, peer, "status", flag)
		if !regexp.MustCompile(pattern).MatchString(stdout) {
			t.Errorf("%s: %s%s", flag, stdout, stderr)
		}
	}
}
