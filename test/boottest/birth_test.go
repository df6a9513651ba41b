package boottest

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// inline returns the path of content that its CID contains, so every gateway can serve it.
func inline() string { return "/ipfs/" + itest.InlineCID("inline") }

// awaitFoundPeers waits until an instance's peer has no cluster and reports how many peers it has
// found. Its gateway and its private APIs must refuse requests.
func (c *cluster) awaitFoundPeers(i *instance, have int) {
	c.t.Helper()
	want := fmt.Sprintf("waiting for 3 peers, have %d", have)
	itest.Eventually(c.t, waitTimeout, func() error {
		if _, err := c.get(i.gateway("/healthz")); err != nil {
			return err
		}
		if _, err := c.get(i.api("/health")); statusOf(err) != http.StatusServiceUnavailable ||
			!strings.Contains(err.Error(), want) {
			return fmt.Errorf("health of %s in slot %s: got %w, want 503 with %q", i.id, i.slot, err, want)
		}
		return nil
	})
	for _, r := range []struct{ method, path string }{{http.MethodGet, "/pins"},
		{http.MethodGet, "/psa/pins"}, {http.MethodPost, "/api/v0/pin/ls"}} {
		itest.Eventually(c.t, waitTimeout, func() error { // /health may report the reason sooner
			_, err := c.do(r.method, i.api(r.path), "", nil)
			if statusOf(err) != http.StatusServiceUnavailable {
				c.t.Fatalf("%s %s in slot %s without a cluster: got %v, want 503", r.method, r.path,
					i.slot, err)
			}
			if !strings.Contains(err.Error(), want) {
				return fmt.Errorf("%s in slot %s: got %w, want the reason %q", r.path, i.slot, err, want)
			}
			return nil
		})
	}
	if _, err := c.get(i.gateway(inline())); statusOf(err) != http.StatusServiceUnavailable {
		c.t.Errorf("gateway of slot %s without a cluster: got %v, want 503", i.slot, err)
	}
}

// TestTwoOfThreeBoot boots two of three machines. They must wait for the third before they form a
// cluster, and refuse requests meanwhile.
func TestTwoOfThreeBoot(t *testing.T) {
	c := newCluster(t)
	a, b := c.launch("a"), c.launch("b")
	c.awaitFoundPeers(a, 2)
	c.awaitFoundPeers(b, 2)
	if _, err := c.get(restURL + "/pins"); statusOf(err) != http.StatusServiceUnavailable {
		t.Errorf("GET /pins through the balancer without a cluster: got %v, want 503", err)
	}
	if got := c.genesis(); got != "" {
		t.Errorf("got first members %s of two machines, want no cluster", got)
	}
	third := c.launch("c")
	c.formed(a, b, third)
}

// formed waits until the instances have formed a cluster, and checks that they are the recorded
// first members.
func (c *cluster) formed(first ...*instance) {
	c.t.Helper()
	for _, i := range first {
		c.awaitSignal("Formed", i)
	}
	c.awaitBalanced(slots()...)
	c.fill(5, 1<<10)
	c.isOneCluster()
	for _, i := range first {
		if me, err := c.self(i); err != nil || !strings.Contains(c.genesis(), me.ID) {
			c.t.Errorf("got first members %s, want also %s in slot %s: %v", c.genesis(), me.ID, i.slot, err)
		}
	}
}

// TestPartitionAtFirstBoot separates one of three machines from the others at their first boot.
// Neither part may form a cluster, and all three must form one when the network is whole again.
func TestPartitionAtFirstBoot(t *testing.T) {
	c := newCluster(t)
	a, b, alone := c.prepare("a"), c.prepare("b"), c.prepare("c")
	c.between([]*instance{a, b}, []*instance{alone}, cut)
	for _, slot := range slots() {
		c.has[slot].boot()
	}
	c.awaitFoundPeers(a, 2)
	c.awaitFoundPeers(b, 2)
	c.awaitFoundPeers(alone, 1)
	if got := c.genesis(); got != "" {
		t.Errorf("got first members %s of a part, want no cluster", got)
	}
	c.between([]*instance{a, b}, []*instance{alone}, mend)
	c.formed(a, b, alone)
}

// between cuts or mends all connections between two groups. Both keep theirs to AWS.
func (c *cluster) between(one, other []*instance, change func(namespace, addr string) error) {
	c.t.Helper()
	for _, i := range one {
		for _, j := range other {
			i.check(change(i.id, j.addr))
			j.check(change(j.id, i.addr))
		}
	}
}

// TestTwoFirstBootsAtOnce boots two groups of three that cannot reach each other. The record of the
// first members lets only one group form a cluster. The other one must join it when it can.
func TestTwoFirstBootsAtOnce(t *testing.T) {
	c := newCluster(t)
	var groups [2][]*instance
	for _, slot := range slots() {
		groups[0] = append(groups[0], c.prepare(slot))
		groups[1] = append(groups[1], c.prepareAside(slot, c.volume(slot, nil)))
	}
	c.between(groups[0], groups[1], cut)
	for n := range groups[0] {
		groups[0][n].boot()
		groups[1][n].boot()
	}
	var founders, others []*instance
	itest.Eventually(t, waitTimeout, func() error {
		for n, group := range groups {
			if c.ready(group[0]) == nil && c.ready(group[1]) == nil && c.ready(group[2]) == nil {
				founders, others = group, groups[1-n]
				return nil
			}
		}
		return fmt.Errorf("no group has formed a cluster; the first members are %q", c.genesis())
	})
	for _, i := range others {
		itest.Eventually(t, waitTimeout, func() error {
			_, err := c.get(i.api("/health"))
			if err == nil {
				t.Fatalf("%s has joined a second cluster", i.id)
			}
			if statusOf(err) != http.StatusServiceUnavailable {
				return err
			}
			return nil
		})
	}
	c.between(groups[0], groups[1], mend)
	ids := make(map[string]bool)
	for _, i := range append(founders, others...) {
		itest.Eventually(t, waitTimeout, func() error { return c.ready(i) })
		itest.Eventually(t, waitTimeout, func() error {
			seen, err := c.members(i)
			if err == nil && len(seen) != 6 {
				err = fmt.Errorf("got %d members from %s, want 6", len(seen), i.id)
			}
			for _, m := range seen {
				ids[m.ID] = true
			}
			return err
		})
	}
	if len(ids) != 6 {
		t.Errorf("got %d different members, want 6", len(ids))
	}
	for _, i := range founders {
		if me, err := c.self(i); err != nil || !strings.Contains(c.genesis(), me.ID) {
			t.Errorf("got first members %s, want also %s: %v", c.genesis(), me.ID, err)
		}
	}
}

// TestGenesisWriterDies kills the machine that writes the record of the first members, right after
// the write. The other two must form the cluster, and the replacement of the first must join it.
func TestGenesisWriterDies(t *testing.T) {
	c := newCluster(t)
	died := make(chan *instance, 1)
	c.onWrite = func(by *instance) {
		init, err := by.init()
		if err == nil {
			err = syscall.Kill(init, syscall.SIGKILL)
		}
		if err != nil {
			t.Errorf("kill the writer %s: %v", by.id, err)
		}
		died <- by
	}
	for _, slot := range slots() {
		c.launch(slot)
	}
	var writer *instance
	itest.Eventually(t, waitTimeout, func() error {
		select {
		case writer = <-died:
			return nil
		default:
			return fmt.Errorf("no machine has written the record of the first members")
		}
	})
	writer.await(10 * time.Second)
	c.setState(writer, terminated)
	var two []string
	for _, slot := range slots() {
		if slot != writer.slot {
			two = append(two, slot)
			c.awaitSignal("Formed", c.has[slot])
		}
	}
	c.awaitBalanced(two...)
	c.fill(5, 1<<10)
	c.launch(writer.slot)
	c.formed(c.has["a"], c.has["b"], c.has["c"])
}
