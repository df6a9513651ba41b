package itest

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// Without a quorum, requests about pins, names and settings fail in time with 503 and change
// nothing. Only reads with consistency=stale succeed, and the gateway keeps serving names.
func TestWithoutMajority(t *testing.T) {
	t.Parallel()
	c := Start(t)
	alone := c.Others(c.Leader())[0] // a leader notices the loss of the others only later
	content := c.add(alone, []byte("content"), "")
	name := alone.keyCommand(t, "name/publish", "/ipfs/"+content).Name
	alone.keyCommand(t, "name/resolve", name)
	c.must(alone.RPC("config", "Pubsub.Router", "floodsub"))
	start := c.startBlocks()
	block := alone.mustPut(t, []byte("stored, not pinned"))
	c.KillAll(c.Others(alone)...)
	c.must(nil, alone.reads(`"/ipfs/`+content+`"`, "name/resolve", name, "consistency=stale"))

	var asking sync.WaitGroup
	defer asking.Wait()
	// expect sends a request in the background. It waits until the peer expects no leader, which is
	// sooner than the 20 s of a commit's timeout.
	expect := func(what, says string, request func() (any, error)) {
		asking.Go(func() {
			defer c.expectWithin(what+" without a quorum", time.Now(), TimeLimit(18*time.Second))
			_, err := request()
			_, hasStatus := asStatus(err)
			inTrailer := strings.Contains(what, "progress") && !hasStatus // the response has begun
			if !isStatus(err, http.StatusServiceUnavailable) && !inTrailer ||
				!strings.Contains(fmt.Sprint(err), says) {
				t.Errorf("%s without a quorum: %v, want status 503 and %q", what, err, says)
			}
		})
	}
	for _, args := range [][]string{
		{"name/resolve", name}, {"cat", "/ipns/" + name},
		{"name/publish", "/ipfs/" + content, "resolve=false"}, {"key/gen", "key"}, {"key/list"},
		{"config", "Pubsub.Router"}, {"config", "Pubsub.Router", "gossipsub"},
	} {
		expect(fmt.Sprint(args), `"Type":"error"`,
			func() (any, error) { return alone.RPC(args[0], args[1:]...) })
	}
	c.must(nil, c.allShow("content", "/ipns/"+name))

	awaitNoLeader(t, alone) // else the first commit would wait for the old one
	for command, body := range map[string]string{"add?": "one", "add?w=true&progress=true": "two",
		"block/put?pin=true": "three", "dag/put?pin=true": `"four"`} {
		expect(command, "no leader",
			func() (any, error) { return alone.Upload(command, []byte(body)) })
	}
	for _, command := range []string{"pin/add", "pin/rm", "pin/ls"} {
		expect(command, "no leader",
			func() (any, error) { return alone.RPC(command, block) })
	}
	shell := c.shell()
	asking.Go(func() { // the error follows the first line of the response
		if out := shell.run("five", "add", "--api", alone.API, "-"); out.code != 4 {
			t.Errorf("underlay add without a quorum: %+v, want exit code 4", out)
		}
	})
	d := dagShape{seed: 5, roots: 2, branches: 1, leaves: 2, size: 1000}
	// The response is a refusal or, just after the loss of the leader, an error for each root.
	if _, err := alone.importDAG(d, ""); !isStatus(err, http.StatusServiceUnavailable) &&
		strings.Count(fmt.Sprint(err), "no leader") != d.roots {
		t.Errorf("dag import without a leader: %v, want 503 or an error for each of %d roots", err,
			d.roots)
	}
	asking.Wait()
	c.must(nil, alone.reads("floodsub", "config", "Pubsub.Router", "consistency=stale"))
	c.expectUnchanged(name, content, start)
}

// expectUnchanged restarts the killed peers, and checks that the refused requests left nothing.
func (c *Cluster) expectUnchanged(name, content string, start map[string]bool) {
	for _, p := range c.Peers {
		if !p.running {
			c.Restart(p)
		}
	}
	c.AwaitReady(c.Peers...)
	c.expectName(name, content, []byte("content"))
	Eventually(c.t, 20*time.Second, func() error { return c.checkCollected(start) })
	for _, p := range c.Peers {
		c.must(nil, p.reads("floodsub", "config", "Pubsub.Router"))
		if pins, err := p.Allocations(); err != nil || len(pins) != 1 {
			c.t.Errorf("pins of %s after refused requests: %v, %v, want only %s", p.Name, pins, err, content)
		}
	}
}
