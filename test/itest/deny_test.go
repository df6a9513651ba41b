package itest

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// awaitGateways waits until the gateways of all peers answer a path with a status.
func (c *Cluster) awaitGateways(path string, want int) {
	c.t.Helper()
	Eventually(c.t, time.Minute, func() error {
		for _, p := range c.Peers {
			if got := p.status(path); got != want {
				return fmt.Errorf("gateway of %s, %s: status %d, want %d", p.Name, path, got, want)
			}
		}
		return nil
	})
}

// status returns the status of the gateway's answer, or 0 without a response.
func (p *Peer) status(path string) int {
	_, err := p.Fetch(path)
	if status, ok := asStatus(err); ok {
		return status
	}
	if err != nil {
		return 0
	}
	return 200
}

// Content denied through one peer is denied by all gateways, after a restart and after a restore
// too. The private APIs still serve it.
func TestDeny(t *testing.T) {
	t.Parallel()
	c := Start(t)
	u := c.shell()
	cid := c.Peers[0].mustAdd(t, []byte("denied"), "cid-version=1")
	content := "/ipfs/" + cid
	c.awaitGateways(content, 200)
	c.Kill(c.Peers[2])

	var made api.DenyRule
	out := u.must("--api", c.Peers[0].API, "--json", "deny", "add", "--legal",
		"--reason=court order", cid)
	if err := json.Unmarshal([]byte(out), &made); err != nil || made.Rule != content ||
		made.Status != 451 || made.Reason != "court order" || made.By == "" {
		t.Errorf("deny add --json: %s, %v, want the rule with its status, reason and author", out, err)
	}
	if got := c.Peers[0].status(content); got != 451 {
		t.Errorf("gateway of the peer that denied the content: status %d, want 451", got)
	}
	if out := u.must("deny", "add", "/ipns/Example.org/a"); out != "denied /ipns/example.org/a\n" {
		t.Errorf("deny add of a name: %q", out)
	}
	if out := u.run("", "deny", "add", "nothing"); out.code != 2 ||
		!strings.Contains(out.stderr, "invalid rule") {
		t.Errorf("deny add of an invalid rule: %+v, want code 2", out)
	}
	c.Restart(c.Peers[2])
	c.awaitGateways(content, 451)

	for _, p := range c.Peers {
		if out := u.must("--api", p.API, "deny", "ls", "-q"); out != content+"\n/ipns/example.org/a\n" {
			t.Errorf("deny ls through %s: %q", p.Name, out)
		}
		if got, err := p.RPC("cat", "arg="+cid); err != nil || got != "denied" {
			t.Errorf("cat of denied content through %s: %q, %v, want denied", p.Name, got, err)
		}
	}
	if out := u.must("deny", "ls"); !strings.Contains(out, "court order") ||
		!strings.Contains(out, "451") || !strings.Contains(out, "default") {
		t.Errorf("deny ls: %s, want the reason, the status 451 and the default", out)
	}

	file := filepath.Join(t.TempDir(), "backup")
	u.must("backup", "--state-only", file)
	if out := u.must("deny", "rm", cid, "/ipns/example.org/a"); !strings.HasPrefix(out,
		"no longer denied: "+cid+"\n") {
		t.Errorf("deny rm: %q", out)
	}
	c.awaitGateways(content, 200)
	if out := u.run("", "deny", "rm", cid); out.code != 3 {
		t.Errorf("second deny rm: %+v, want code 3", out)
	}
	u.must("restore", "--force", file)
	c.awaitGateways(content, 451)
	denyReportedPage(t, c, u.must)
	denyPublishedPage(t, c, u)
	hidesReason(t, c, content, "court order")
}

// hidesReason checks that only administrators see the reason of a rule. It closes the cluster.
func hidesReason(t *testing.T, c *Cluster, content, reason string) {
	p := c.Peers[0]
	admin := mustToken(t, p, `"admin"`)
	c.As(admin)
	editor := mustToken(t, p, `"add", "pin"`)
	for _, url := range []string{p.REST + "/deny", p.API + "/deny"} {
		for token, sees := range map[string]bool{admin: true, editor: false} {
			_, body, err := p.tryBody("GET", url, token)
			if err != nil || !strings.Contains(body, content) || strings.Contains(body, reason) != sees {
				t.Errorf("%s, as an administrator: %t: %s, %v", url, sees, body, err)
			}
		}
	}
	for _, url := range []string{p.Gateway + content, "/audit", "/overview", "/history/names",
		"/backup", "/debug/diag", p.API + "/metrics", p.API + "/ui/", p.API + "/ui/history",
		p.API + "/ui/events", p.API + "/ui/pins/" + strings.TrimPrefix(content, "/ipfs/")} {
		if _, body, err := p.tryBody("GET", url, editor); err != nil || strings.Contains(body, reason) {
			t.Errorf("%s shows the reason: %v", url, err)
		}
	}
}

// denyReportedPage denies an address as a security report writes it, with the page's own CID.
func denyReportedPage(t *testing.T, c *Cluster, run func(...string) string) {
	site, err := c.Peers[0].AddTree(map[string][]byte{"login/index.html": []byte("a false bank"),
		"other": []byte("harmless")})
	if err != nil {
		t.Fatal(err)
	}
	page := c.Peers[0].mustAdd(t, []byte("a false bank"), "cid-version=1")
	run("deny", "add", "--content", "hxxps://gw[.]example/ipfs/"+site+"/login/?user=a")
	c.awaitGateways("/ipfs/"+site+"/login/", 410)
	c.awaitGateways("/ipfs/"+page, 410)
	c.awaitGateways("/ipfs/"+site+"/other", 200)
}

// denyPublishedPage checks what the commands say about the rules and hosts of a published name.
func denyPublishedPage(t *testing.T, c *Cluster, cl *commandLine) {
	testkit.WriteTree(t, cl.dir, map[string]string{"shop/index.html": "shop",
		"shop/a/index.html": "a"})
	cl.must("publish", "shop")
	const page, absent = "https://shop.test/a/",
		"/ipfs/bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi/a"
	for _, step := range []struct {
		args, warning string
		code, status  int // the status of the page afterwards
	}{
		{"names set --host=old.test shop", "", 0, 200},
		{"names set --host=shop.test shop", "--host=old.test,shop.test, or add --force", 1, 200},
		{"names set --force --host=shop.test shop", "", 0, 200},
		{"names set --host=old.test,SHOP.test shop", "", 0, 200},
		{"deny add https://shop.test/typo.html", "no file or folder", 0, 200},
		{"deny add https://shop.test/b/index.html", "no file or folder", 0, 200},
		{"deny add " + absent, "", 0, 200},
		{"deny add https://none.test/a", `no published name has the host "none.test"`, 2, 200},
		{"deny add " + page, "", 0, 410},
		{"deny rm " + page, "", 0, 200},
		{"deny add --content " + page, "", 0, 410},
		{"deny rm " + page, "still denies", 0, 410},
		{"deny rm " + page, "still denies", 3, 410},
		{"deny rm --content " + page, "", 0, 200},
		{"deny rm --content " + page, "no such rule", 3, 200},
		{"deny add --content " + page, "", 0, 410},
		{"deny add shop.test", "", 0, 410},
		{"deny rm --content " + page, "the rule /ipns/", 0, 410},
		{"deny rm shop.test", "", 0, 200},
	} {
		out := cl.run("", append(strings.Fields(step.args), "-q")...)
		if out.code != step.code || !strings.Contains(out.stderr, step.warning) ||
			step.warning == "" && out.stderr != "" {
			t.Errorf("%s: %+v, want exit code %d and %q", step.args, out, step.code, step.warning)
		}
		c.awaitGateways("/ipns/shop/a/", step.status)
	}
	if out := cl.must("deny", "ls"); !strings.Contains(out, "NAME\n") ||
		strings.Count(out, " shop\n") != 2 {
		t.Errorf("deny ls: %s, want the label in a last column", out)
	}
}

// A peer applies the denylists in its data directory, also after a restart, and follows changes.
func TestDenylistFiles(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "1")
	p := c.Peers[0]
	cid := p.mustAdd(t, []byte("denied by a file"), "cid-version=1")
	writeList := func(text string) {
		testkit.WriteTree(t, p.dir, map[string]string{"data/denylists/one.deny": text})
	}
	writeList("/ipfs/" + cid + "\n")
	c.awaitGateways("/ipfs/"+cid, 410)
	c.Kill(p)
	c.Restart(p)
	c.awaitGateways("/ipfs/"+cid, 410)
	writeList("version: 1\nname: another\n---\n")
	c.awaitGateways("/ipfs/"+cid, 200)
}
