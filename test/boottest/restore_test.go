package boottest

import (
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// TestRestoreVolumeFromSnapshot replaces a lost volume with its last snapshot. The peer must join
// as a new member, because the snapshot is missing its latest votes.
func TestRestoreVolumeFromSnapshot(t *testing.T) {
	c := formCluster(t)
	c.fill(50, 64<<10)
	before, err := c.self(c.has["b"])
	if err != nil {
		t.Fatal(err)
	}
	copied := c.snapshot(c.has["b"])
	c.fill(60, 64<<10) // ten more
	writes := c.writes()
	began := time.Now()
	c.volumeOf["b"] = copied
	i := c.replace("b")
	c.measureReplacement("an instance whose volume is restored from a snapshot", i, began)
	writes.end()
	if after, err := c.self(i); err != nil || after.ID == before.ID {
		t.Errorf("got the member %s from the snapshot, want a new one: %v", after.ID, err)
	}
	if err := i.says("underlay.service", "joins the cluster as a new member"); err != nil {
		t.Error(err)
	}
	c.isOneCluster()
}

// TestTearDownAndBringBack deletes a stack, and creates it again with its volumes. The cluster must
// have all its members and pins. Two peers are ready before the stack waits for Formed, and the
// stack must still get all three signals.
func TestTearDownAndBringBack(t *testing.T) {
	c := formCluster(t)
	c.fill(50, 64<<10)
	before, err := c.members(c.has["a"])
	if err != nil {
		t.Fatal(err)
	}
	for _, slot := range slots() {
		c.setState(c.has[slot], shuttingDown)
		c.has[slot].shutDown()
	}
	for _, slot := range slots() {
		c.has[slot].await(waitTimeout)
		c.setState(c.has[slot], terminated)
	}
	c.forgetGenesis()

	began := time.Now()
	c.setEarly(true)
	for _, i := range []*instance{c.launch("a"), c.launch("b")} {
		itest.Eventually(t, waitTimeout, func() error { return c.triedEarly(i) })
	}
	c.launch("c")
	c.setEarly(false)
	for _, slot := range slots() {
		c.awaitSignal("Formed", c.has[slot])
	}
	c.figure("a new stack with the old volumes: %s until all are ready", seconds(time.Since(began)))
	c.awaitBalanced(slots()...)
	c.isOneCluster()
	if after, err := c.members(c.has["a"]); err != nil || len(after) != len(before) {
		t.Errorf("got members %v, want %v: %v", after, before, err)
	}
	if got := c.genesis(); got != "" {
		t.Errorf("got first members %s of a second cluster, want none", got)
	}
}
