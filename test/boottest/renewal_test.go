package boottest

import (
	"strconv"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// TestRenewMachines replaces all machines one after the other, with a new image and larger volumes,
// while clients read and write. No request may fail.
func TestRenewMachines(t *testing.T) {
	const larger = 2 * volumeSize
	c := formCluster(t)
	c.fill(50, 64<<10)
	c.image = layerOf(t, map[string]string{"patched": ""}) + ":" + c.image
	for _, slot := range slots() {
		c.volumeOf[slot].resize(larger)
	}

	reads, writes := c.reads(), c.writes()
	c.roll("renewal")
	reads.end()
	writes.end()
	for _, slot := range slots() {
		i := c.has[slot]
		_, err := i.run("stat", "/patched")
		i.check(err)
		if size := i.dataSize(); size < larger*9/10 && canGrow(t) {
			t.Errorf("slot %s: got a file system of %d bytes, want about %d", slot, size, larger)
		}
	}
	c.isOneCluster()
}

// TestVolumeGrowsInUse enlarges a volume and its file system while the peer runs.
func TestVolumeGrowsInUse(t *testing.T) {
	need(t)
	if !canGrow(t) {
		t.Skip("needs CAP_SYS_RESOURCE to enlarge a file system in use")
	}
	c := newCluster(t)
	i := c.launch("a")
	c.awaitFoundPeers(i, 1)
	started, err := i.serviceStart()
	i.check(err)
	before := i.dataSize()
	i.volume.resize(2 * volumeSize)
	_, err = i.run("sh", "-c", "resize2fs $(findmnt -n -o SOURCE /var/lib/underlay)")
	i.check(err)
	if after := i.dataSize(); after < before*19/10 {
		t.Errorf("got a file system of %d bytes, want about twice %d", after, before)
	}
	if again, err := i.serviceStart(); err != nil || !again.Equal(started) {
		t.Errorf("the peer was restarted at %s, want it running since %s: %v", again, started, err)
	}
}

// canGrow reports whether this process may enlarge a file system in use.
func canGrow(t *testing.T) bool {
	t.Helper()
	raw := testkit.ReadFile(t, "/proc/self/status")
	_, after, _ := strings.Cut(string(raw), "\nCapEff:\t")
	capabilities, err := strconv.ParseUint(strings.SplitN(after, "\n", 2)[0], 16, 64)
	if err != nil {
		t.Fatal(err)
	}
	const sysResource = 24 // see capabilities(7)
	return capabilities>>sysResource&1 == 1
}

// dataSize returns the size of the file system with the peer's data.
func (i *instance) dataSize() int64 {
	i.t.Helper()
	out, err := i.run("df", "--block-size=1", "--output=size", "/var/lib/underlay")
	i.check(err)
	size, err := strconv.ParseInt(strings.Fields(out)[1], 10, 64)
	i.check(err)
	return size
}
