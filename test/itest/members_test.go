package itest

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// A new peer that knows the address of one member joins, fetches the content and then gets a vote.
// After its removal it ends with the reason, and joins again only when an operator allows it.
func TestJoinAndRemove(t *testing.T) {
	t.Parallel()
	c := Start(t)
	cid := c.add(c.Peers[0], []byte("there before the fourth peer"), "")
	fourth := c.prepare("peer4", 1)
	c.Restart(fourth)
	began := time.Now()
	c.AwaitReady(fourth)
	t.Logf("ready after %s", time.Since(began))
	Eventually(t, 30*time.Second, func() error { return fourth.PinnedOn(cid, 4) })
	Eventually(t, 40*time.Second, func() error {
		status, err := fourth.consensus()
		if err == nil && !status.Voter {
			err = fmt.Errorf("%s has no vote yet: %+v", fourth.Name, status)
		}
		fourth.ID = status.ID
		return err
	})
	t.Logf("voter after %s", time.Since(began))

	c.must(c.Peers[2].Do("DELETE", "/peers/"+fourth.ID))
	c.awaitRefusal(fourth)
	c.Restart(fourth)
	c.awaitRefusal(fourth) // it cannot join again by itself

	if _, err := c.Peers[0].post("/peers", `{"peer_id":"`+fourth.ID+`"}`); err != nil {
		t.Logf("the removed peer may join again, but does not answer yet: %v", err)
	}
	c.RestartReady(fourth)
}

// awaitRefusal waits until a removed peer has ended by itself.
func (c *Cluster) awaitRefusal(p *Peer) {
	c.t.Helper()
	done := make(chan struct{})
	go func(cmd *exec.Cmd) {
		defer close(done)
		_ = cmd.Wait() // the exit code is checked below
	}(p.cmd)
	select {
	case <-done:
	case <-time.After(40 * time.Second):
		c.t.Fatalf("%s still runs 40 s after its removal", p.Name)
	}
	code := p.cmd.ProcessState.ExitCode()
	p.cmd, p.running = nil, false
	if log := p.log(c.t); code != 1 || !strings.Contains(log, "was removed from its cluster") {
		c.t.Errorf("%s ended with code %d, want 1 and the reason in its log:\n%s", p.Name, code, log)
	}
}

// Peers that restart at new addresses find each other, although all settings have the old ones. The
// address book has the latest address of every member.
func TestNewAddresses(t *testing.T) {
	t.Parallel()
	c := Start(t)
	c.add(c.Peers[0], []byte("before the move"), "")
	for _, n := range []int{1, 0, 2} {
		p := c.Peers[n]
		c.Stop(p)
		c.move(p)
		c.Restart(p)
		began := time.Now()
		c.AwaitReady(p)
		t.Logf("%s is ready at a new address after %s", p.Name, time.Since(began))
		moved := time.Now()
		for _, q := range c.Peers {
			Eventually(t, 30*time.Second, func() error { return q.reaches(3) })
		}
		t.Logf("all peers reach each other after %s", time.Since(moved))
	}
}

// move gives a stopped peer another port in the private network.
func (c *Cluster) move(p *Peer) {
	c.t.Helper()
	changeSettings(c.t, p, func(settings map[string]any) {
		set(settings, "cluster", "listen", localAddr(portsFor(c.t, 1)+96))
	})
}
