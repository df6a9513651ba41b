package commands

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func serveMirrorWithNotes(w http.ResponseWriter, r *http.Request) {
	const mirror = `{"name":"art","state":"complete","source":"/ipns/art.example","root":"bafkqaaa",
		"notes":"first\u001b\nsecond","holes":{"count":3}}`
	switch {
	case r.URL.Path == "/overview":
		fmt.Fprint(w, `{"leader":"a","asked":"a","peers":[{"id":"a"}]}`)
	case r.Method == http.MethodGet && r.URL.Path == "/mirrors":
		fmt.Fprint(w, "["+mirror+"]")
	case strings.HasPrefix(r.URL.Path, "/mirrors"):
		fmt.Fprint(w, mirror)
	case r.URL.Path == "/id":
		fmt.Fprint(w, "{}")
	}
}

func TestNotesAndHolesOfMirrors(t *testing.T) {
	const notes = "underlay: art: first\\x1b\nunderlay: art: second\n"
	for args, want := range map[string]struct{ stdout, stderr string }{
		"mirror art.example":           {"; 3 blocks not found\n", notes},
		"mirror art.example --no-wait": {"keeps up to", notes},
		"mirrors set art":              {"keeps up to", notes},
		"mirrors set art --source=x.y": {"keeps up to", ""},
		"mirrors ls":                   {"complete", notes},
		"mirrors ls -q":                {"art\n", ""},
		"status": {"3 blocks not found; never refreshed\n        Note: first\\x1b\n" +
			"        Note: second\n", ""},
	} {
		stdout, stderr, code := command(t, serveMirrorWithNotes, strings.Fields(args)...)
		if code != 0 || !strings.Contains(stdout, want.stdout) || stderr != want.stderr {
			t.Errorf("%s: exit code %d, %q, %q; want %q", args, code, stdout, stderr, want)
		}
	}
}

func TestRootIsTheLastColumnOfMirrors(t *testing.T) {
	const want = "NAME STATE SHARE HELD DROPPED MAX PART REFRESHED SOURCE PROBLEM ROOT art "
	stdout, _, _ := command(t, serveMirrorWithNotes, "mirrors", "ls")
	got := strings.Join(strings.Fields(stdout), " ")
	if !strings.HasPrefix(got, want) || !strings.HasSuffix(got, "/ipns/art.example bafkqaaa") {
		t.Errorf("the table is\n%s", stdout)
	}
}
