package itest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"
)

// After a rebalance, deleting the last pinning request still removes the pin, unless another API
// has pinned the CID too.
func TestRequestsOfMovedPins(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t,
		"cluster:\n  replication_min: 1\n  replication_max: 1\n"))
	var made []PinRequest
	for n := 0; n < 12 || c.isBalanced(); n++ { // the holders depend on the random peer IDs
		name := fmt.Sprintf("request %d", n)
		m, err := c.Peers[n%len(c.Peers)].RequestPin(InlineCID(name), name)
		if err != nil {
			t.Fatal(err)
		}
		made = append(made, m)
	}
	moved := c.rebalance()
	if len(moved) == 0 {
		t.Fatal("the rebalance has moved no pin")
	}
	theirs := moved[0]
	c.must(c.Peers[0].Do(http.MethodPost, "/pins/"+theirs))
	for n, m := range made {
		if err := c.Peers[n%len(c.Peers)].DeleteRequest(m.RequestID); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range c.Peers {
		left, err := p.Allocations()
		if err != nil {
			t.Fatal(err)
		}
		if len(left) != 1 || left[theirs] == "" {
			t.Errorf("pins on %s after the last request: %v, want only %s of the other API", p.Name,
				slices.Collect(maps.Keys(left)), theirs)
		}
	}
}

// isBalanced reports whether the peers' numbers of pins differ by at most one.
func (c *Cluster) isBalanced() bool {
	counts := slices.Collect(maps.Values(c.spread()))
	return len(counts) == len(c.Peers) && slices.Max(counts)-slices.Min(counts) < 2
}

// rebalance rebalances the pins, and returns the CIDs of those with new holders.
func (c *Cluster) rebalance() (moved []string) {
	c.t.Helper()
	before, err := c.Peers[0].holders()
	if err != nil {
		c.t.Fatal(err)
	}
	c.must(c.Peers[0].Do(http.MethodPost, "/pins/rebalance"))
	after, err := c.Peers[0].holders()
	if err != nil {
		c.t.Fatal(err)
	}
	for name, holders := range after {
		if !slices.Equal(holders, before[name]) {
			moved = append(moved, InlineCID(name))
		}
	}
	return moved
}
