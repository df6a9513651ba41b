package itest

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// startSeparately starts three peers as clusters of their own, calls use, and stops them. Then it
// starts them again with settings for one cluster.
func startSeparately(t *testing.T, ownSecrets bool, use func(*Cluster)) *Cluster {
	t.Helper()
	c := prepareThree(t)
	joint := c.Peers[0].env[:1] // cluster.peers
	for i, p := range c.Peers {
		p.env = nil
		if ownSecrets && i > 0 {
			p.env = []string{fmt.Sprintf("UNDERLAY_CLUSTER_SECRET=%064x", i)}
		}
		c.Restart(p)
	}
	c.AwaitReady(c.Peers...)
	for _, p := range c.Peers {
		if err := p.reaches(1); err != nil {
			t.Fatal(err)
		}
	}
	use(c)
	for _, p := range c.Peers {
		c.Stop(p)
		p.env = joint
	}
	for _, p := range c.Peers {
		c.Restart(p)
	}
	return c
}

// Peers that ran as empty clusters of their own form one cluster when their settings name each
// other, also if they had other secrets.
func TestPeersOnceAloneBecomeOneCluster(t *testing.T) {
	t.Parallel()
	c := startSeparately(t, true, func(*Cluster) {})
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error { return p.reaches(3) })
	}
	c.AwaitReady(c.Peers...)
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error {
			o, err := p.alerts()
			if err == nil && len(o) > 0 {
				err = fmt.Errorf("%s has the alerts %q, want none", p.Name, o)
			}
			return err
		})
	}
	cid := c.add(c.Peers[2], []byte("in one cluster"), "")
	Eventually(t, time.Minute, func() error { return c.Peers[0].PinnedOn(cid, 3) })
}

// alerts returns the alerts of the peer's overview.
func (p *Peer) alerts() (texts []string, err error) {
	var overview struct{ Alerts []struct{ Text string } }
	err = p.get(p.API+"/overview", &overview)
	for _, a := range overview.Alerts {
		texts = append(texts, a.Text)
	}
	return texts, err
}

// A peer whose own cluster has pins does not leave it. It has an alert until an operator follows
// the instructions of its health check.
func TestPeersOnceAloneKeepWhatTheyHave(t *testing.T) {
	t.Parallel()
	var pins []string // two of the first peer, one of the second
	c := startSeparately(t, false, func(c *Cluster) {
		for i, p := range []*Peer{c.Peers[0], c.Peers[0], c.Peers[1]} {
			cid, err := p.Add(fmt.Appendf(nil, "file %d", i), "")
			if err == nil {
				_, err = p.Do(http.MethodPost, p.REST+"/pins/"+cid+"?name=file")
			}
			if err != nil {
				t.Fatal(err)
			}
			pins = append(pins, cid)
		}
	})
	large, small, empty := c.Peers[0], c.Peers[1], c.Peers[2]
	Eventually(t, time.Minute, func() error { // the empty one joins the one with the most pins
		if err := large.reaches(2); err != nil {
			return err
		}
		return empty.reaches(2)
	})
	for _, p := range []*Peer{large, empty} {
		for _, cid := range pins[:2] {
			if _, err := p.Allocation(cid); err != nil {
				t.Errorf("pin of the joint cluster on %s: %v", p.Name, err)
			}
		}
	}
	if _, err := small.Allocation(pins[2]); err != nil {
		t.Errorf("%s has lost its pin: %v", small.Name, err)
	}
	Eventually(t, time.Minute, func() error {
		for _, p := range []*Peer{small, large} {
			alerts, err := p.alerts()
			if err != nil || !strings.Contains(strings.Join(alerts, "\n"), "another cluster") {
				return fmt.Errorf("alerts of %s: %q, %v, want one about another cluster", p.Name, alerts, err)
			}
		}
		if health(small) == nil {
			return errors.New("the peer in a cluster of its own is healthy")
		}
		return health(large)
	})
	_, err := small.Do(http.MethodGet, small.REST+"/health")
	if err == nil || !strings.Contains(err.Error(), "rename") {
		t.Errorf("GET /health does not say how to join: %v", err)
	}
	u := c.shell()
	list := u.must("--api", small.API, "pin", "ls", "--json")
	if got := u.run(list, "--api", large.API, "pin", "add", "-"); got.code != 0 {
		t.Fatalf("copy the pins: %+v", got)
	}
	c.Stop(small)
	cluster := filepath.Join(small.dir, "data", "cluster")
	if err := os.Rename(cluster, cluster+".old"); err != nil {
		t.Fatal(err)
	}
	c.Restart(small)
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error { return p.reaches(3) })
		pin, err := p.Allocation(pins[2])
		if err != nil || pin.Name != "file" {
			t.Errorf("copied pin on %s: name %q, %v, want the name file", p.Name, pin.Name, err)
		}
	}
	for _, cid := range pins {
		c.Acked(cid)
		Eventually(t, time.Minute, func() error { return small.PinnedOn(cid, 3) })
	}
}
