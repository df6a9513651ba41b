package itest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// diskSize is more than a test writes. The image is sparse.
const diskSize = 40 << 30

// disk is an ext4 file system on a loop device. Its power can be cut, which loses all unsynced
// data. It cannot simulate disks that lose synced data.
type disk struct {
	t       testing.TB
	image   string
	dir     string
	mounted bool
}

// newDisk creates a file system with options of mkfs, and mounts it on dir until the test ends.
func newDisk(t testing.TB, image, dir string, size int64, options ...string) *disk {
	t.Helper()
	d := &disk{t: t, image: image, dir: dir}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	testkit.WriteFile(t, image, "")
	if err := os.Truncate(image, size); err != nil {
		t.Fatal(err)
	}
	d.command("mkfs.ext4", append(options, "-q", "-F", image)...)
	t.Cleanup(d.remove)
	d.mount()
	return d
}

func (d *disk) command(name string, args ...string) {
	d.t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		d.t.Fatalf("%s %s: %v: %s", name, strings.Join(args, " "), err, out)
	}
}

func (d *disk) mount() {
	d.t.Helper()
	d.command("mount", "-t", "ext4", "-o", "loop", d.image, d.dir)
	d.mounted = true
}

// unmount also releases the loop device, which mount has created.
func (d *disk) unmount() error {
	if out, err := exec.Command("umount", d.dir).CombinedOutput(); err != nil {
		return fmt.Errorf("unmount %s: %w: %s", d.dir, err, out)
	}
	d.mounted = false
	return nil
}

// remove unmounts the file system at the end of the test.
func (d *disk) remove() {
	if !d.mounted {
		return
	}
	if err := d.unmount(); err != nil {
		d.t.Error(err)
		d.command("umount", "-l", d.dir)
	}
}

// freeze blocks all writes to the disk.
func (d *disk) freeze() (thaw func()) {
	d.command("fsfreeze", "--freeze", d.dir)
	return func() { d.command("fsfreeze", "--unfreeze", d.dir) }
}

// CheckDisks returns an error if this process cannot create disks.
func CheckDisks() error {
	if os.Geteuid() != 0 {
		return errors.New("needs root, to mount file systems")
	}
	if _, err := os.Stat("/dev/loop-control"); err != nil {
		return fmt.Errorf("needs loop devices: %w", err)
	}
	_, err := exec.LookPath("mkfs.ext4")
	return err
}

// WithVolume restarts a peer with one folder of its data directory on a disk of its own, which use
// may freeze. Afterwards it restarts the peer with the folder back in its place.
func (c *Cluster) WithVolume(p *Peer, folder string, use func(freeze func() (thaw func()))) {
	c.t.Helper()
	dir, aside := filepath.Join(p.dir, "data", folder), filepath.Join(p.dir, "aside")
	c.Stop(p)
	testkit.Must(c.t, os.Rename(dir, aside))
	d := newDisk(c.t, filepath.Join(p.dir, "image"), dir, diskSize)
	d.command("cp", "-a", aside+"/.", dir)
	testkit.Must(c.t, os.RemoveAll(aside))
	c.RestartReady(p)

	use(d.freeze)

	c.Stop(p)
	d.command("cp", "-a", dir, aside)
	Eventually(c.t, 20*time.Second, d.unmount)
	testkit.Must(c.t, errors.Join(os.Remove(d.image), os.Remove(dir), os.Rename(aside, dir)))
	c.Restart(p)
}
