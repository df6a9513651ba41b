package parse

import (
	"errors"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/fuzztest"
)

const (
	v0  = "QmbWqxBEKC3P8tqsKc98xmWNzrzDtRLMiMPL8wBuTGsMnR"
	v1  = "bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi"
	key = "k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8"
)

func TestPathInEveryForm(t *testing.T) {
	for text, want := range map[string]string{
		v0: "/ipfs/" + v0, v1: "/ipfs/" + v1, " " + v1 + "\r\n": "/ipfs/" + v1, v1 + "/": "/ipfs/" + v1,
		`"` + v1 + `"`: "/ipfs/" + v1, "<" + v0 + ">": "/ipfs/" + v0, strings.ToUpper(v1): "/ipfs/" +
			strings.ToUpper(v1),
		"B" + v1[1:]: "/ipfs/B" + v1[1:], "ipfs://" + v1: "/ipfs/" + v1,
		"ipfs://" + v1 + "/a%20b/c": "/ipfs/" + v1 + "/a b/c",
		"/ipfs/" + v0 + "/a b":      "/ipfs/" + v0 + "/a b", "/ipfs/" + v0 + "/what?.txt": "/ipfs/" + v0 +
			"/what?.txt", "ipfs/" + v0: "/ipfs/" + v0,
		"https://ipfs.example.org/ipfs/" + v1 + "/a%20b.txt?download=true#top": "/ipfs/" + v1 +
			"/a b.txt",
		"http://" + v1 + ".ipfs.localhost:8080/docs/":     "/ipfs/" + v1 + "/docs",
		"https://docs-example-org.ipns.example.net/a":     "/ipns/docs.example.org/a",
		"https://" + key + ".ipns.example.net":            "/ipns/" + key,
		"ipns://docs.example.org/a":                       "/ipns/docs.example.org/a",
		"hxxps://gw[.]example/ipfs/" + v0 + "/a[.]html#x": "/ipfs/" + v0 + "/a.html",
		"hXXp[://]" + v1 + "[.]ipfs[.]gw(.)example":       "/ipfs/" + v1,
		"gw[.]example/ipfs/" + v0 + "?a=b":                "/ipfs/" + v0,
		"/ipfs/" + v0 + "/a[.]b":                          "/ipfs/" + v0 + "/a[.]b",
		v1 + " recursive":                                 "/ipfs/" + v1,
		v1 + " recursive my website":                      "/ipfs/" + v1,
		"added " + v0 + " picture.jpg":                    "/ipfs/" + v0,
	} {
		if got, err := Path(text); err != nil || got.String() != want {
			t.Errorf("%q is %v, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", " ", "hello", "/ipfs/", "/ipfs/hello", "https://example.org/",
		"/etc/passwd", v1[:40], "ipfs://", "-"} {
		if got, err := Path(text); !errors.Is(err, ErrNoContent) {
			t.Errorf("%q is %v, %v", text, got, err)
		}
	}
}

func TestCIDInEveryForm(t *testing.T) {
	if got, err := CID("https://ipfs.example.org/ipfs/" + v1 + "/"); err != nil || got.String() != v1 {
		t.Errorf("%v, %v", got, err)
	}
	for _, text := range []string{"/ipfs/" + v1 + "/a", "/ipns/docs.example.org"} {
		if got, err := CID(text); err == nil {
			t.Errorf("%s is %v", text, got)
		}
	}
}

// FuzzPath checks that every result is a valid path.
func FuzzPath(f *testing.F) {
	for _, text := range []string{v0, "ipfs://" + v1 + "/a", "http://" + v1 + ".ipfs.localhost/a",
		v1 + " recursive x", "/ipns/a.b/%zz"} {
		fuzztest.Add(f, text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := Path(text)
		if err != nil {
			return
		}
		if p.Namespace() == "ipfs" {
			if _, err := cid.Decode(p.Segments()[1]); err != nil {
				t.Errorf("%q has the root %q", text, p.Segments()[1])
			}
		}
	})
}
