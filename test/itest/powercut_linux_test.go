package itest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/underlay/underlay/test/testkit"
)

// From the kernel's include/uapi/linux/ext4.h: _IOR('X', 125, __u32), and the flag that drops
// unwritten parts of the journal.
const (
	ext4Shutdown   = 0x8004587D
	ext4NoLogFlush = 0x2
)

// cut stops all writes to the file system. Processes that use it get EIO.
func (d *disk) cut() {
	d.t.Helper()
	f, err := os.Open(d.dir)
	if err != nil {
		d.t.Fatal(err)
	}
	defer f.Close()
	if err := unix.IoctlSetPointerInt(int(f.Fd()), ext4Shutdown, ext4NoLogFlush); err != nil {
		d.t.Fatalf("cut the power of %s: %v", d.dir, err)
	}
}

// restore mounts the file system again, which replays its journal. No process may have files open.
func (d *disk) restore() {
	d.t.Helper()
	Eventually(d.t, 20*time.Second, d.unmount)
	// Another test's mount namespace may have a copy of the mount, which keeps the dead file system
	// alive. Removing the directory detaches all copies.
	testkit.Must(d.t, errors.Join(os.Remove(d.dir), os.Mkdir(d.dir, 0o700)))
	d.mount()
}

// needDisks skips the test if it cannot create disks.
func needDisks(t *testing.T) {
	t.Helper()
	if !testkit.FaultMode() {
		t.Skip("cuts the power of file systems: only in fault mode (UNDERLAY_FAULT=1)")
	}
	if err := CheckDisks(); err != nil {
		t.Skip(err)
	}
}

// Tests the simulated power cut: it must lose unsynced data, and nothing else.
func TestPowerCutLosesUnsyncedData(t *testing.T) {
	needDisks(t)
	dir := t.TempDir()
	d := newDisk(t, dir+"/image", dir+"/mount", diskSize)
	written := bytes.Repeat([]byte("content"), 10_000)
	write := func(name string, sync bool) {
		t.Helper()
		f, err := os.Create(filepath.Join(d.dir, name))
		if err == nil {
			_, err = f.Write(written)
		}
		if err == nil && sync {
			err = f.Sync()
		}
		if err = errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
	}
	bystander := exec.CommandContext(t.Context(), "sleep", "600") // has a copy of the mount
	bystander.SysProcAttr = &unix.SysProcAttr{Unshareflags: unix.CLONE_NEWNS}
	testkit.Must(t, bystander.Start())
	t.Cleanup(func() { _ = bystander.Wait() }) // it was killed
	write("synced", true)
	write("unsynced", false)
	d.cut()
	d.restore()
	if got, err := os.ReadFile(filepath.Join(d.dir, "synced")); err != nil ||
		!bytes.Equal(got, written) {
		t.Errorf("synced file after a power cut: %d bytes, %v, want %d", len(got), err, len(written))
	}
	if got, err := os.ReadFile(filepath.Join(d.dir, "unsynced")); err == nil &&
		bytes.Equal(got, written) {
		t.Error("the unsynced file is complete, so the power cut has lost nothing")
	}
}

// The power of one peer, or of all, is cut repeatedly while clients write. No acknowledged write is
// lost: pins are on every peer, and files on the peer that acknowledged them. Checks take longer
// with more data, so a new cluster begins after some cuts.
func TestPowerCuts(t *testing.T) {
	needDisks(t)
	const clusters, cuts = 8, 25
	seed := testkit.Seed(t)
	for n := range uint64(clusters) {
		t.Run(fmt.Sprint("cluster ", n+1), func(t *testing.T) {
			c, disks := startOnDisks(t)
			row := faultRow{start: pinsAndFiles, faults: []fault{powerCut(disks)}, rounds: cuts, epochs: 1}
			row.play(t, c, seed+n)
		})
	}
}

// startOnDisks starts three peers, each with its data on a disk that has the peer's name.
func startOnDisks(t *testing.T) (*Cluster, map[string]*disk) {
	t.Helper()
	dir := t.TempDir()
	disks := makeDisks(t, dir, diskSize)
	return Start(t, "--dir", dir), disks
}

// makeDisks mounts a disk on the data directory of each of three peers in dir.
func makeDisks(t *testing.T, dir string, size int64) map[string]*disk {
	t.Helper()
	disks := make(map[string]*disk)
	for _, name := range []string{"peer1", "peer2", "peer3"} {
		disks[name] = newDisk(t, filepath.Join(dir, name+".image"), filepath.Join(dir, name, "data"),
			size)
	}
	return disks
}

// powerCut strikes one peer and all peers in turn, after a random number of writes.
func powerCut(disks map[string]*disk) fault {
	return func(r *faultRun) {
		r.work.(*load).awaitAcks(r.random.IntN(60), r.random.IntN(6))
		victims := r.Peers
		if r.round%2 == 0 {
			victims = []*Peer{r.Peers[r.random.IntN(len(r.Peers))]}
		}
		frozen := r.random.IntN(2) == 0
		r.t.Logf("power cut of %d peers, suspended before: %t", len(victims), frozen)
		r.cutPower(disks, victims, frozen)
		r.RestartReady(victims...)
		if r.round%10 < 2 { // a cut may have damaged the table of local pins, which protects the blocks
			for _, p := range victims {
				r.collectEventually(p)
			}
		}
	}
}

// cutPower cuts the power of peers, and mounts their disks again. With frozen the processes are
// suspended before and never see an error, as in a real cut. Without, they continue for a moment
// with a failing disk, and must not acknowledge anything.
func (c *Cluster) cutPower(disks map[string]*disk, victims []*Peer, frozen bool) {
	c.t.Helper()
	if frozen {
		for _, p := range victims {
			c.Pause(p)
		}
	}
	for _, p := range victims {
		disks[p.Name].cut()
	}
	c.KillAll(victims...)
	for _, p := range victims {
		disks[p.Name].restore()
	}
}
