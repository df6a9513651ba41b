package testkit

import (
	"encoding/binary"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// OtherVolume returns a temporary directory on a file system of another size than that of
// t.TempDir. It skips the test if there is none.
func OtherVolume(t testing.TB) string {
	t.Helper()
	var here, there unix.Statfs_t
	if err := unix.Statfs(t.TempDir(), &here); err != nil {
		t.Fatal(err)
	}
	for _, volume := range []string{"/dev/shm", "/var/tmp"} {
		if unix.Statfs(volume, &there) != nil || there.Blocks == here.Blocks {
			continue
		}
		if dir, err := os.MkdirTemp(volume, "underlay-"); err == nil {
			t.Cleanup(func() { _ = os.RemoveAll(dir) })
			return dir
		}
	}
	t.Skip("needs a second file system at /dev/shm or /var/tmp")
	return ""
}

// AtariTable returns a first sector in which blkid finds an Atari partition table. The format has
// no magic number, so random bytes sometimes pass for one.
func AtariTable() []byte {
	sector := make([]byte, 512)
	binary.BigEndian.PutUint32(sector[0x1c2:], 1<<20) // the sectors of the disk
	copy(sector[0x1c6:], "\x01GEM")                   // a partition in use
	binary.BigEndian.PutUint32(sector[0x1ca:], 10)    // its start
	binary.BigEndian.PutUint32(sector[0x1ce:], 1000)  // its length
	return sector
}
