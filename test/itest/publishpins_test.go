package itest

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/testkit"
)

// The leader keeps a list current, and a stock kubo follows it with the lines of the manual.
func testPublishPins(t *testing.T, c *Cluster) {
	testkit.Program(t, "jq", "jq")
	u, p := newUser(t), c.Peers[1]
	u.env = append(u.env, "UNDERLAY_API="+p.API)
	u.expect(2, "--preview does not apply", "publish", "--pins", "--preview", "plates")
	u.expect(2, "--label needs --pins", "publish", "--label=k=v", ".")
	pin := func(p *Peer, name, mode string) string {
		cid := p.mustAdd(t, []byte(name), "pin=false")
		c.must(p.RPC("pin/add", cid, "name="+name, fmt.Sprint("recursive=", mode == "recursive")))
		return cid + " " + mode
	}
	first := pin(c.Peers[0], "plate 1", "recursive")
	source := strings.TrimSpace(u.must("publish", "--pins", "plates", "--name=plate ", "--quiet"))
	second := pin(c.Peers[2], "plate 2", "direct")
	var lists []api.PublishedList
	testkit.Eventually(t, 2*time.Minute, "the list has the second pin", func() bool {
		return p.get("/lists", &lists) == nil && len(lists) == 1 && lists[0].Pins == 2
	})

	k := startPlainKubo(t, []string{"Routing.Type", `"dhtclient"`})
	for _, p := range c.Peers {
		var node struct{ Addresses []string }
		p.postFor(t, p.API+"/api/v0/id", "", &node)
		k.run("swarm", "connect", node.Addresses[0])
	}
	testkit.Eventually(t, time.Minute, "kubo resolves the second version", func() bool {
		out, err := k.command("name", "resolve", "--nocache", source).Output()
		return err == nil && strings.Contains(string(out), lists[0].Cid)
	})
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + u.dir, "KUBO=" + Kubo(t),
		"IPFS_PATH=" + k.repo, "SOURCE=" + source}
	followStep(t, u.dir, env,
		docs.Step{Block: docs.ReadPage(t, "docs/use/publish-pins.md").Take("ipfs get --output")})
	if got := k.run("pin", "ls"); !strings.Contains(got, first) || !strings.Contains(got, second) {
		t.Errorf("kubo has pinned\n%s\nwant %s and %s", got, first, second)
	}
	u.must("names", "rm", "plates")
}
