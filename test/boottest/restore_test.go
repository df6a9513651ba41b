package boottest

import (
	"fmt"
	"strings"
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
	c.deleteStack()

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

// deleteStack terminates all machines at once. The next ones belong to a new stack.
func (c *cluster) deleteStack() {
	c.t.Helper()
	for _, slot := range slots() {
		c.setState(c.has[slot], shuttingDown)
		c.has[slot].shutDown()
	}
	for _, slot := range slots() {
		c.has[slot].await(waitTimeout)
		c.setState(c.has[slot], terminated)
	}
	c.forgetGenesis()
}

// TestComeBackFromSnapshotsAlone creates a new stack on snapshots of all volumes, each taken at
// another moment. The peers must wait until the operator has recovered the latest one, and then
// have all its pins.
func TestComeBackFromSnapshotsAlone(t *testing.T) {
	c := formCluster(t)
	for n, slot := range []string{"c", "a", "b"} {
		c.fill(10*(n+1), 64<<10) // ten more
		itest.Eventually(t, waitTimeout, func() error { return c.replicated(c.has[slot]) })
		c.volumeOf[slot] = c.snapshot(c.has[slot])
	}
	c.deleteStack()
	for _, slot := range slots() {
		c.launch(slot)
	}
	for _, i := range c.has {
		itest.Eventually(t, waitTimeout, func() error {
			if _, err := c.get(i.api("/health")); !strings.Contains(fmt.Sprint(err), "restored disk") {
				return fmt.Errorf("health of slot %s: got %v, want a restored disk", i.slot, err)
			}
			return nil
		})
	}
	_, err := c.has["b"].run("sh", "-ec", `systemctl stop underlay
		sudo -u underlay underlay recover-majority --yes --data-dir /var/lib/underlay
		systemctl start underlay`)
	c.has["b"].check(err)
	for _, i := range c.has {
		c.awaitSignal("Formed", i)
		if _, err := c.signalOf("Formed FAILURE", i); err == nil {
			t.Errorf("slot %s has made the stack roll back: %s", i.slot, c.reasonsOf(i))
		}
	}
	c.awaitBalanced(slots()...)
	c.isOneCluster()
	c.fill(31, 64<<10) // one more
	if got := c.genesis(); got != "" {
		t.Errorf("got first members %s of a second cluster, want none", got)
	}
}
