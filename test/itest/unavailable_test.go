package itest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// oldCluster has two copies of some files, and many pins whose content is nowhere.
type oldCluster struct {
	ManualCluster
	good []string
	dead int
}

// Unavailable pins delay no add, no collection, no count and no change of the members.
func TestUnavailablePins(t *testing.T) {
	t.Parallel()
	c := &oldCluster{ManualCluster: NewManualCluster(t, ""), dead: testkit.Scaled(1800, 50_000)}
	first, second, third := c.Join("first"), c.Join("second"), c.Join("third")
	u := c.shell()
	u.must("--api", first.API, "copies", "2")
	c.addThroughEach()
	c.must(nil, first.pinMissing(c.dead))
	c.addThroughEach()
	c.expectCounts()
	unfinished := u.must("--api", second.API, "pin", "ls", "--quiet", "--status=error,queued,pinning")
	listed := strings.Fields(unfinished)
	if len(listed) != c.dead || slices.Contains(listed, c.good[0]) {
		t.Errorf("%d unfinished pins are listed, want %d", len(listed), c.dead)
	}

	c.Stop(second)
	c.RestartReady(second)
	c.addThroughEach()
	u.must("--api", first.API, "gc")

	c.Join("fourth")
	c.expectCounts()
	u.must("--api", first.API, "peers", "rm", third.Name)
	c.StopRemoved(third)
	c.expectCounts()

	// The content of a pin arrives long before its search.
	c.good = append(c.good, c.add(first, fmt.Append(nil, c.dead/2), "cid-version=1"))
	c.dead--
	c.expectCounts()
	for _, cid := range c.good {
		c.must(nil, first.PinnedOn(cid, 2))
	}
}

func (c *oldCluster) addThroughEach() {
	for _, p := range c.running() {
		for range 3 {
			c.good = append(c.good, c.add(p.impatient(TimeLimit(time.Second)), testkit.RandomBytes(100), ""))
		}
	}
}

// expectCounts waits until each peer counts all pins correctly, and sees no reason for caution.
func (c *oldCluster) expectCounts() {
	c.t.Helper()
	for _, p := range c.running() {
		Eventually(c.t, time.Minute, func() error {
			var o api.Overview
			if err := p.get("/overview", &o); err != nil || o.Counts == nil {
				return fmt.Errorf("%s has no counts: %v", p.Name, err)
			}
			if o.Counts.Held != len(c.good) || o.Counts.Failing+o.Counts.InProgress != c.dead ||
				o.Copies.Incomplete != c.dead {
				return fmt.Errorf("%s counts %+v, and %+v", p.Name, o.Counts, o.Copies)
			}
			if s, err := p.consensus(); err != nil || s.Caution != "" {
				return fmt.Errorf("%s has the caution %q: %v", p.Name, s.Caution, err)
			}
			return nil
		})
	}
}

// impatient returns the peer for a client that gives up after a time.
func (p *Peer) impatient(timeout time.Duration) *Peer {
	other := *p
	other.http = &http.Client{Transport: p.http.Transport, Timeout: timeout}
	return &other
}
