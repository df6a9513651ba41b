package itest

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// A new peer that knows the address of one member joins, fetches the content and then gets a vote.
// After its removal it serves nothing, and waits until an operator adds it again.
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
	c.expectRemoved(fourth, cid)
	c.Stop(fourth)
	c.Restart(fourth)
	c.expectRemoved(fourth, cid) // it cannot join again by itself

	c.must(c.Peers[0].post("/peers", `{"peer_id":"`+fourth.ID+`"}`))
	c.AwaitReady(fourth)
	c.must(fourth.Fetch("/ipfs/" + cid))
}

// expectRemoved checks that a peer is alive, and gives its removal as the reason for refusing
// content and reports about the cluster.
func (c *Cluster) expectRemoved(p *Peer, cid string) {
	c.t.Helper()
	c.awaitRemoved(p)
	c.must(p.Fetch("/healthz"))
	for _, url := range []string{p.Gateway + "/readyz", p.Gateway + "/ipfs/" + cid, "/overview"} {
		Eventually(c.t, TimeLimit(10*time.Second), func() error {
			_, err := p.Do(http.MethodGet, url)
			if !isStatus(err, http.StatusServiceUnavailable) {
				return fmt.Errorf("%s on a removed peer: %v, want 503", url, err)
			}
			return contains(err.Error(), "was removed from its cluster")
		})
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
