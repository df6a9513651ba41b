package boottest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// TestOldInstanceHalfAlive boots a replacement while the old machine hangs and still has the
// volume. The new one must wait until EC2 has terminated the old one, and then become the same
// member.
func TestOldInstanceHalfAlive(t *testing.T) {
	c := formCluster(t)
	c.fill(10, 1<<10)
	old := c.has["b"]
	before, err := c.self(old)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := old.run("systemctl", "kill", "--kill-whom=main", "--signal=STOP",
		"underlay.service"); err != nil {
		t.Fatal(err)
	}
	next := c.launch("b")
	next.awaitLog("cloud-final.service", "is still attached to "+old.id)
	if _, err := next.run("systemctl", "is-active", "underlay.service"); err == nil {
		t.Error("the new machine has started the service without its volume")
	}
	c.awaitBalanced("a", "c")
	c.fill(10, 1<<10) // the others are a majority
	if n := c.attempts(next); n != 0 {
		t.Errorf("got %d requests to attach the volume that is in use, want 0", n)
	}

	began := time.Now()
	c.setState(old, shuttingDown)
	old.crash()
	c.setState(old, terminated)
	c.measureReplacement("an instance that hung, from its end", next, began)
	if after, err := c.self(next); err != nil || after.ID != before.ID {
		t.Errorf("got the member %s on the new machine, want %s: %v", after.ID, before.ID, err)
	}
	c.isOneCluster()
}

// awaitLog waits until a unit has logged a text.
func (i *instance) awaitLog(unit, text string) {
	i.t.Helper()
	itest.Eventually(i.t, waitTimeout, func() error { return i.says(unit, text) })
}

// TestClonedVolume boots a machine with a copy of the volume of a running member. Its peer must
// refuse to start and log the reason. The member and the clients must not notice.
func TestClonedVolume(t *testing.T) {
	c := formCluster(t)
	c.fill(10, 1<<10)
	original := c.has["a"]
	started, err := original.serviceStart()
	if err != nil {
		t.Fatal(err)
	}
	clone := c.prepareAside("a", c.snapshot(original))
	writes := c.writes()
	clone.boot()
	clone.awaitLog("underlay.service", "another peer with the identity of this one is running already")
	writes.end()
	if _, err := c.signalOf("SlotA", clone); err == nil {
		t.Error("the clone has signalled the stack, want no signal")
	}
	if again, err := original.serviceStart(); err != nil || !again.Equal(started) {
		t.Errorf("the original was restarted at %s, want it running since %s: %v", again, started, err)
	}
	c.isOneCluster()
	if strings.Contains(original.journal("underlay.service"), "running already") {
		t.Error("the original has refused to start too")
	}
}

// TestVolumeMissing reboots a machine without its volume. The peer must not start, and must write
// nothing to the machine's own disk. With the volume, it must be the same peer as before.
func TestVolumeMissing(t *testing.T) {
	c := newCluster(t)
	i := c.launch("a")
	c.awaitFoundPeers(i, 1)
	before, err := c.self(i)
	i.check(err)
	i.shutDown()
	i.await(waitTimeout)
	c.setState(i, stopped)
	c.takeVolumes(i)
	c.plugIn(i)
	i.boot()
	i.awaitLog("underlay.service", "asserts failed")
	if left, err := os.ReadDir(filepath.Join(i.root, "var/lib/underlay")); err != nil ||
		len(left) > 0 {
		t.Errorf("got files %v on the machine's own disk, want none: %v", left, err)
	}

	// In the background, because the script waits for the cluster.
	_, err = i.run("systemd-run", "/usr/lib/underlay/aws-boot")
	i.check(err)
	c.awaitFoundPeers(i, 1)
	if after, err := c.self(i); err != nil || after.ID != before.ID {
		t.Errorf("got the peer %s, want %s: %v", after.ID, before.ID, err)
	}
}

// snapshot copies the volume of an instance while its peer runs.
func (c *cluster) snapshot(i *instance) *volume {
	c.t.Helper()
	const data = "/var/lib/underlay"
	_, err := i.run("fsfreeze", "--freeze", data)
	i.check(err)
	v := c.volume(i.slot, i.volume)
	_, err = i.run("fsfreeze", "--unfreeze", data)
	i.check(err)
	return v
}
