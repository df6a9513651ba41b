package boottest

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const (
	// volumeSize is the template's size of a volume. The file of a volume is sparse.
	volumeSize = 512 << 30
	// smallVolume is the size of a volume that is filled completely.
	smallVolume = 1 << 30
)

// volume is an EBS volume. It is a loop device, which the kernel removes after the last close.
type volume struct {
	t        *testing.T
	id       string
	tags     map[string]string
	image    string   // the file with its content
	device   *os.File // the loop device
	snapshot string   // the snapshot from which it was made; empty: none

	// Guarded by the region's lock.
	holder *instance // nil if available
	stale  int       // the number of coming descriptions that omit the holder
}

// newVolume returns a volume of zeros, or a copy of from.
func newVolume(t *testing.T, id string, tags map[string]string, from *volume) *volume {
	t.Helper()
	v := &volume{t: t, id: id, tags: tags, image: filepath.Join(t.TempDir(), "volume")}
	if from == nil {
		v.check(os.WriteFile(v.image, nil, 0o600))
	} else {
		_, err := command("cp", "--sparse=always", from.image, v.image)
		v.check(err)
		v.snapshot = strings.Replace(from.id, "vol", "snap", 1)
	}
	v.check(os.Truncate(v.image, volumeSize))
	name, err := command("losetup", "--find", "--show", v.image)
	v.check(err)
	name = strings.TrimSpace(name)
	v.device, err = os.OpenFile(name, os.O_RDWR, 0)
	v.check(err)
	t.Cleanup(func() {
		if err := v.device.Close(); err != nil {
			t.Error(err)
		}
	})
	_, err = command("losetup", "--detach", name) // takes effect after the last close
	v.check(err)
	return v
}

func (v *volume) check(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatalf("volume %s: %v", v.id, err)
	}
}

// scramble writes pseudorandom bytes, as an encrypted volume returns for unwritten blocks.
func (v *volume) scramble(offset, length int64) {
	v.t.Helper()
	var seed [32]byte
	copy(seed[:], fmt.Sprint(v.id, offset))
	_, err := io.CopyN(io.NewOffsetWriter(v.device, offset), rand.NewChaCha8(seed), length)
	v.check(errors.Join(err, v.device.Sync()))
}

// scrambleEnds scrambles only the ends of a volume, because the tests have no space for more.
func (v *volume) scrambleEnds() {
	v.t.Helper()
	const length = 8 << 20
	v.scramble(0, length)
	v.scramble(volumeSize-length, length)
}

// scrambleAll makes a volume small, and scrambles all of it.
func (v *volume) scrambleAll() {
	v.t.Helper()
	v.resize(smallVolume)
	v.scramble(0, smallVolume)
}

// resize changes the size of the volume, also while it is in use.
func (v *volume) resize(size int64) {
	v.t.Helper()
	v.check(os.Truncate(v.image, size))
	_, err := command("losetup", "--set-capacity", v.device.Name())
	v.check(err)
}

// plugInto adds the disk to a machine, under the name that udev gives it on EC2.
func (v *volume) plugInto(i *instance) error {
	info, err := v.device.Stat()
	if err != nil {
		return err
	}
	number := info.Sys().(*syscall.Stat_t).Rdev
	return syscall.Mknod(v.on(i), syscall.S_IFBLK|0o660, int(number))
}

// unplugFrom removes the disk from a machine.
func (v *volume) unplugFrom(i *instance) error { return os.Remove(v.on(i)) }

func (v *volume) on(i *instance) string {
	return filepath.Join(i.disks, "nvme-Amazon_Elastic_Block_Store_"+strings.ReplaceAll(v.id, "-", ""))
}
