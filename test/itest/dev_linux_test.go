package itest

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/underlay/underlay/test/testkit"
)

// A development cluster takes content on a workstation whose disk is 95% full. A limit in the
// user's settings still applies.
func TestDevOnACrowdedDisk(t *testing.T) {
	needDisks(t)
	t.Parallel()
	dir := t.TempDir()
	const size = 16 << 30 // the image is sparse
	d := newDisk(t, filepath.Join(dir, "image"), filepath.Join(dir, "disk"), size, "-m", "0",
		"-T", "largefile", "-J", "size=16")
	other, err := os.Create(filepath.Join(d.dir, "other"))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := unix.Fallocate(int(other.Fd()), 0, 0, size/100*95); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"default", "limited"} {
		if err := os.Mkdir(filepath.Join(d.dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	content := testkit.Noise(1, 1<<20)

	c := Start(t, "--peers", "1", "--dir", filepath.Join(d.dir, "default"))
	c.add(c.Peers[0], content, "")

	limited := Start(t, "--peers", "1", "--dir", filepath.Join(d.dir, "limited"), "--config",
		settingsFile(t, "storage.max: 90%\n"))
	if _, err := limited.Peers[0].Add(content, ""); !isStatus(err, http.StatusInsufficientStorage) {
		t.Errorf("an add with storage.max at 90%%: got %v, want 507", err)
	}
}
