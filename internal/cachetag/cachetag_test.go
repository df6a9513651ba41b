package cachetag

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
)

// Caches keep tags for years, so their values are fixed here.
func TestAllFormsShareATag(t *testing.T) {
	for want, rules := range map[string][]string{
		"e2f3e4ec57d67f24": {
			"/ipfs/QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPBdG",
			"/ipfs/bafybeie5nqv6kd3qnfjupgvz34woh3oksc3iau6abmyajn7qvtf6dz5tp4/a/b",
			"/ipfs/BAFKREIE5NQV6KD3QNFJUPGVZ34WOH3OKSC3IAU6ABMYAJN7QVTF6DZ5TP4",
			"//e2f3e4ec57d67f2481b3db9e97f1d8a00d56ef125d17ca7762efc66559154b4e"},
		"712d2effdef57d00": {"/ipns/example.org", "/ipns/Example.ORG./page", "/ipns/example-org"},
		All:                {"/any/path", "//nonsense", "/ipfs/nonsense", "", "//"},
	} {
		for _, rule := range rules {
			if got := OfRule(rule)[0]; got != want {
				t.Errorf("%s has the tag %s, want %s", rule, got, want)
			}
		}
	}
}

// Every path has a short, valid header, and its own rule purges it.
func FuzzTags(f *testing.F) {
	fuzztest.Add(f, "/ipfs/bafkqaaa"+strings.Repeat("/a", 300))
	fuzztest.Add(f, "/ipns/Café, 1.example/x")
	fuzztest.Add(f, "//QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPBdG")
	plain := regexp.MustCompile(`^([0-9a-f,]|underlay(-named|-more)?)*$`)
	f.Fuzz(func(t *testing.T, path string) {
		h := http.Header{}
		s := NewSet(h)
		s.AddPath(path)
		s.Write()
		tags, purged := strings.Split(h.Get(Header), ","), OfRule(path)
		if len(tags) > maxTags || !plain.MatchString(h.Get(Header)) ||
			!slices.Equal(tags, strings.Fields(h.Get(SurrogateHeader))) {
			t.Errorf("%q has the header %v", path, h)
		}
		if strings.HasPrefix(path, "/ipfs/") && !slices.Contains(tags, purged[0]) {
			t.Errorf("%q has the tags %v, but purges %v", path, tags, purged)
		}
	})
}
