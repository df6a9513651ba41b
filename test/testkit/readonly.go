package testkit

import (
	"os"
	"os/exec"
	"sync"
	"testing"
)

// MakeReadOnly makes a folder refuse new files until the test ends, or until it calls the result.
// For root, whom permissions do not stop, the folder and its files become immutable. The test is
// skipped if the file system cannot do that.
func MakeReadOnly(t testing.TB, dir string) (undo func()) {
	t.Helper()
	lock, unlock := exec.Command("chmod", "u-w", dir), exec.Command("chmod", "u+w", dir)
	if os.Geteuid() == 0 {
		lock, unlock = exec.Command("chattr", "-R", "+i", dir), exec.Command("chattr", "-R", "-i", dir)
	}
	// A file may vanish during the change, so only the result counts.
	out, _ := lock.CombinedOutput()
	undo = sync.OnceFunc(func() { _ = unlock.Run() })
	t.Cleanup(undo)
	if probe, err := os.MkdirTemp(dir, "probe"); err == nil {
		Must(t, os.Remove(probe))
		t.Skipf("cannot make %s read-only: %s", dir, out)
	}
	return undo
}
