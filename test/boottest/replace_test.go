package boottest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// TestRebootAllAtNewAddresses stops all machines and boots them at new addresses. The cluster must
// serve soon after the last service start: within five seconds on a quiet machine.
func TestRebootAllAtNewAddresses(t *testing.T) {
	c := formCluster(t)
	c.fill(20, 1<<10)
	if took, limit := c.rebootAll(), itest.TimeLimit(5*time.Second); took > limit {
		t.Errorf("got the cluster back after %s, want at most %s", took, limit)
	}
	c.awaitBalanced(slots()...)
	c.fill(1, 1<<10)
	c.isOneCluster()
}

// rebootAll reboots all machines, and returns the time from the last service start until all peers
// are ready.
func (c *cluster) rebootAll() time.Duration {
	c.t.Helper()
	for _, slot := range slots() {
		c.has[slot].shutDown()
	}
	for _, slot := range slots() {
		i := c.has[slot]
		i.await(waitTimeout)
		c.setState(i, stopped)
		c.plugIn(i)
		c.balancer.register(i)
	}
	for _, slot := range slots() {
		c.has[slot].boot()
	}
	for _, slot := range slots() {
		itest.Eventually(c.t, waitTimeout, func() error { return c.ready(c.has[slot]) })
	}
	back := time.Now()
	var last time.Time
	for _, slot := range slots() {
		started, err := c.has[slot].serviceStart()
		if err != nil {
			c.t.Fatal(err)
		}
		if started.After(last) {
			last = started
		}
	}
	c.figure(
		"reboot of all three at new addresses: %s from the last service start until all are ready",
		seconds(back.Sub(last)))
	return back.Sub(last)
}

// ready returns nil if both health checks of an instance succeed.
func (c *cluster) ready(i *instance) error {
	for _, url := range []string{i.gateway("/readyz"), i.api("/health")} {
		if _, err := c.get(url); err != nil {
			return err
		}
	}
	return nil
}

// serviceStart returns the time of the last start of the instance's service.
func (i *instance) serviceStart() (time.Time, error) {
	out, err := i.run("systemctl", "show", "--timestamp=us+utc", "--value",
		"--property=ExecMainStartTimestamp", "underlay")
	if err != nil {
		return time.Time{}, err
	}
	return time.Parse("Mon 2006-01-02 15:04:05.999999 MST", strings.TrimSpace(out))
}

// TestReplaceInstanceKeepingVolume replaces a machine while clients write. The new one must be the
// same member at another address, and get all pins. No request may fail.
func TestReplaceInstanceKeepingVolume(t *testing.T) {
	c := formCluster(t)
	c.fill(100, 64<<10)
	before, err := c.self(c.has["b"])
	if err != nil {
		t.Fatal(err)
	}
	writes := c.writes()
	began := time.Now()
	i := c.replace("b")
	c.measureReplacement("an instance whose volume is kept", i, began)
	writes.end()
	if after, err := c.self(i); err != nil || after.ID != before.ID {
		t.Errorf("got the member %s on the new machine, want %s: %v", after.ID, before.ID, err)
	}
	c.isOneCluster()
}

// measureReplacement waits until a new instance is ready and holds all pins, and prints the times.
func (c *cluster) measureReplacement(what string, i *instance, began time.Time) {
	c.t.Helper()
	ready := c.awaitSignal("Slot"+strings.ToUpper(i.slot), i)
	itest.Eventually(c.t, waitTimeout, func() error { return c.replicated(i) })
	replicated := time.Now()
	c.awaitBalanced(i.slot)
	c.figure("replacement of %s: %s from launch to ready, %s from the termination to fully replicated",
		what, seconds(ready.Sub(i.booted)),
		seconds(replicated.Sub(began)))
}

// leader returns the slot of the leader.
func (c *cluster) leader() string {
	c.t.Helper()
	var leader string
	itest.Eventually(c.t, waitTimeout, func() error {
		for _, slot := range slots() {
			raw, err := c.get(c.has[slot].api("/health/consensus"))
			if err != nil {
				return err
			}
			var seen struct {
				ID     string `json:"id"`
				Leader string `json:"leader"`
			}
			if err := json.Unmarshal(raw, &seen); err != nil {
				return err
			}
			if seen.ID == seen.Leader {
				leader = slot
				return nil
			}
		}
		return fmt.Errorf("no instance is the leader")
	})
	return leader
}

// TestLeaderTerminatedUnderLoad replaces the leader's machine while clients read and write. No
// request may fail.
func TestLeaderTerminatedUnderLoad(t *testing.T) {
	c := formCluster(t)
	c.fill(50, 64<<10)
	slot := c.leader()
	reads, writes := c.reads(), c.writes()
	began := time.Now()
	i := c.replace(slot)
	c.measureReplacement("the leader under load", i, began)
	reads.end()
	writes.end()
	c.isOneCluster()
}

// TestReplaceInstanceWithEmptyVolume replaces a machine whose volume is lost. The new member must
// replace the old one of its slot, and fetch all pins.
func TestReplaceInstanceWithEmptyVolume(t *testing.T) {
	c := formCluster(t)
	c.fill(100, 64<<10)
	before, err := c.self(c.has["b"])
	if err != nil {
		t.Fatal(err)
	}
	writes := c.writes()
	began := time.Now()
	c.volumeOf["b"] = c.volume("b", nil)
	i := c.replace("b")
	c.measureReplacement("an instance whose volume is lost", i, began)
	writes.end()
	if after, err := c.self(i); err != nil || after.ID == before.ID {
		t.Errorf("got the member %s on an empty volume, want a new one: %v", after.ID, err)
	}
	c.isOneCluster() // checks that the old member is gone
}
