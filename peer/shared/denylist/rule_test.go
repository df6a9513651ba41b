package denylist

import (
	"errors"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

const (
	raw = "bafkreie5nqv6kd3qnfjupgvz34woh3oksc3iau6abmyajn7qvtf6dz5tp4"
	key = "k51qzi5uqu5dgutdk6i1ynyzgkqngpha5xpgia3a5qqp4jsh0u4csozksxel2r"
	sum = "1f40fc92da241694750979ee6cf582f2d5d7d28e18335de05abc54d0560e0f53"
)

func TestCanonical(t *testing.T) {
	for text, want := range map[string]string{
		v0:                          "/ipfs/" + v0,
		v1 + "/a/b":                 "/ipfs/" + v1 + "/a/b",
		"/ipfs/" + v1 + "/":         "/ipfs/" + v1,
		"/ipfs/" + v1 + "/a/*":      "/ipfs/" + v1 + "/a",
		"/ipfs/" + v1 + "/a b%20c*": "/ipfs/" + v1 + "/a b%20c*",
		"/ipfs/" + v1 + "/a/../b":   "/ipfs/" + v1 + "/b",
		"ipfs://" + v1 + "/a":       "/ipfs/" + v1 + "/a",
		"/ipns/Example.ORG./A":      "/ipns/example.org/A",
		"ipns://" + key:             "/ipns/" + key,
		"//" + strings.ToUpper(sum): "//" + sum,
		"//" + v0:                   "//" + v0,
		"/ipns/12D3KooWAWs7QzKKDA8pAUYVK5hCUfTRpXnj9xUhsXq5ZT3rSAWJ": "/ipns/" +
			mustName(t, "12D3KooWAWs7QzKKDA8pAUYVK5hCUfTRpXnj9xUhsXq5ZT3rSAWJ"),
		"":                    "",
		"/":                   "",
		"/ipfs/":              "",
		"/ipfs/nothing":       "",
		"/ipld/" + v1:         "",
		"/ipns/nothing":       "",
		"/ipns/*.org":         "",
		"//":                  "",
		"//" + sum[2:]:        "",
		"//zz":                "",
		"https://example.org": "",
		"/ipfs/" + v1 + "/\n": "",
		"/ipfs/bafkqaaa":      "", // an identity CID without content
		"/ipfs/" + v1 + "/" + strings.Repeat("a", maxRuleBytes): "",
		"/ipfs/QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn":  "", // the empty directory
	} {
		got, err := canonical(text)
		if got != want || (want == "") != errors.Is(err, ErrInvalid) {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
}

func mustName(t *testing.T, peer string) string {
	t.Helper()
	got, err := canonical("/ipns/" + peer)
	if err != nil || !strings.HasPrefix(got, "/ipns/k51") {
		t.Fatalf("%s: %q, %v", peer, got, err)
	}
	return strings.TrimPrefix(got, "/ipns/")
}

// Rules for the same content have the same ID, others do not.
func TestID(t *testing.T) {
	same := []string{"/ipfs/" + v0, "/ipfs/" + v1, "/ipfs/" + raw}
	others := []string{"/ipfs/" + v0 + "/a", "/ipns/" + key, "//" + sum, "/ipns/example.org"}
	for _, r := range same {
		if idOf(r) != idOf(v1rule) {
			t.Errorf("%s is not the same", r)
		}
	}
	ids := map[string]string{idOf(v1rule): v1rule}
	for _, r := range others {
		id := idOf(r)
		if ids[id] != "" {
			t.Errorf("%s is the same as %s", r, ids[id])
		}
		ids[id] = r
	}
}

const v1rule = "/ipfs/" + v1

func TestCheck(t *testing.T) {
	for name, r := range map[string]api.DenyRule{
		"status": {Rule: v1, Status: 404},
		"reason": {Rule: v1, Reason: strings.Repeat("a", maxReasonBytes+1)},
		"rule":   {Rule: "nothing"},
	} {
		if _, err := check(r); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if got, err := check(api.DenyRule{Rule: v1, Status: 451, Reason: "court order"}); err != nil ||
		got.Rule != v1rule {
		t.Errorf("good rule: %+v, %v", got, err)
	}
}

// A path from a browser or an access log would deny nothing, because rules contain names without
// encoding, so it is refused, and the error has the correct path.
func TestCheckRefusesWebAddresses(t *testing.T) {
	for text, use := range map[string]string{
		"/my%20file.txt":           "/my file.txt",
		"/plain.txt?download=true": "/plain.txt",
		"/a%2Bb/c%23.txt?x=1#top":  "/a+b/c#.txt",
		"/page.html#chapter-2":     "/page.html",
		"/a b%20c":                 "", // an address contains no spaces
		"/100%":                    "",
		"/100%/":                   "",
		"/Why?.txt":                "",
		"/C#.txt":                  "",
		"/a=b&c":                   "",
	} {
		_, err := check(api.DenyRule{Rule: v1rule + text})
		switch {
		case use == "" && err != nil:
			t.Errorf("%s: %v", text, err)
		case use != "" &&
			(!errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), `deny "`+v1rule+use+`"`)):
			t.Errorf("%s: %v, want the advice to deny %s", text, err, use)
		}
	}
}
