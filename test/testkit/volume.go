package testkit

import (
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
