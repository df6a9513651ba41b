package itest

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// Content that several names share has only one pin, with the label of one of them.
func TestReadingPublishedNames(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "gateway: {sites_domain: sites.test}", "--peers", "1")
	u := c.shell()
	u.env = append(u.env, "UNDERLAY_TOKEN="+adminToken)
	testkit.WriteTree(t, u.dir, map[string]string{"a/f": "A", "b/f": "B", "c/f": "C", "d/f": "D",
		"list.txt": "prices"})
	for _, command := range []string{"publish --name=stage a", "publish --name=my-prod b",
		"publish --name=my-prod a", "publish --name=third a", "names set --host=shop.test my-prod",
		"names rename third renamed", "publish list.txt", "add --name=my-prod/f d/f",
		"add -r --name=pinned d", "publish --name=down a", "names down down"} {
		u.must(strings.Fields(command)...)
	}
	preview := strings.TrimSpace(u.must("publish", "--preview", "--name=stage", "c"))
	for arg, want := range map[string]string{
		"my-prod/f": "D", "pinned/f": "D", // the names of pins
		"stage/f": "A", "third/f": "A", "renamed/f": "A", "my-prod//f": "A",
		"/ipns/my-prod/f": "A", "ipns://my-prod/f": "A", "http://127.0.0.1:8080/ipns/my-prod/f": "A",
		"http://my-prod.ipns.localhost:8080/f": "A", "stage.ipns.localhost/f": "A",
		"https://my-prod.sites.test/f": "A", "https://third.sites.test/f": "A",
		"https://shop.test/f": "A", "shop.test/f": "A", preview + "f": "C",
		"list": "prices", "/ipns/list/list.txt": "prices",
	} {
		if out := u.run("", "cat", arg); out.stdout != want {
			t.Errorf("cat %s: %+v, want %q", arg, out, want)
		}
	}
	if got, want := u.must("ls", "my-prod"), u.must("ls", "/ipns/stage/"); got != want {
		t.Errorf("ls my-prod: %s, want %s", got, want)
	}
	u.must("get", "-o", filepath.Join(u.dir, "saved"), "renamed")
	for _, arg := range []string{"https://stage.other.test/f", "/ipns/down/f", "nothing", "a b/f"} {
		if out := u.run("", "cat", arg); out.code != 3 {
			t.Errorf("cat %s: %+v, want exit code 3", arg, out)
		}
	}
	if out := u.run("", "pin", "rm", "renamed"); out.code != 2 {
		t.Errorf("a change takes a published name: %+v", out)
	}
}
