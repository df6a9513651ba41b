package boottest

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"
)

// TestRollingUpgradeAndBack upgrades one slot after the other, and then goes back to the previous
// release, while clients read and write. No request may fail.
func TestRollingUpgradeAndBack(t *testing.T) {
	need(t)
	current, previous := os.Getenv(packageVar), os.Getenv(previousVar)
	if previous == "" {
		t.Skip("this clone lacks the commit of the previous release; name another one with " +
			"PREVIOUS=NUMBER or PREVIOUS=COMMIT")
	}
	c := newCluster(t)
	c.release(previous)
	for _, slot := range slots() {
		c.launch(slot)
	}
	c.formed(c.has["a"], c.has["b"], c.has["c"])
	c.fill(50, 64<<10)
	old := c.program("a")

	reads, writes := c.reads(), c.writes()
	c.release(current)
	c.roll("upgrade")
	if c.program("a") == old {
		t.Fatal("got the same program from both packages, want two releases")
	}
	c.release(previous)
	c.roll("way back")
	if got := c.program("c"); got != old {
		t.Errorf("after the way back, got the program %s, want %s", got, old)
	}
	reads.end()
	writes.end()
	c.isOneCluster()
}

// roll replaces one instance after the other. It waits until each new one is ready.
func (c *cluster) roll(what string) {
	c.t.Helper()
	began := time.Now()
	for _, slot := range slots() {
		i := c.replace(slot)
		c.awaitSignal("Slot"+strings.ToUpper(slot), i)
		c.awaitBalanced(slot)
		upgrades := c.has["b"].userData != c.has["c"].userData
		if slot == "b" && upgrades && c.program("b") == c.program("c") {
			c.t.Error("got the same program in slots b and c during the upgrade, want two releases")
		}
	}
	c.figure("%s of three slots, one after the other: %s", what, seconds(time.Since(began)))
}

// program returns the checksum of the program on the machine of a slot.
func (c *cluster) program(slot string) string {
	c.t.Helper()
	sum, err := c.has[slot].run("sha256sum", "/usr/bin/underlay")
	if err == nil && len(strings.Fields(sum)) == 0 {
		err = errors.New("sha256sum /usr/bin/underlay: no output")
	}
	c.has[slot].check(err)
	return strings.Fields(sum)[0]
}
