package disk

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// Blocks are counted in fragments, whatever size of transfer the file system prefers.
func TestSpaceCountsFragments(t *testing.T) {
	for name, s := range map[string]unix.Statfs_t{
		"ext4":              {Bsize: 4096, Frsize: 4096, Blocks: 1000, Bavail: 10},
		"virtiofs":          {Bsize: 1 << 20, Frsize: 4096, Blocks: 1000, Bavail: 10},
		"without fragments": {Bsize: 4096, Blocks: 1000, Bavail: 10},
	} {
		if got, want := spaceOf(&s), (Space{Size: 4096000, Free: 40960}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestMeasure(t *testing.T) {
	dir := t.TempDir()
	if got, err := Measure(dir); err != nil || got.Free <= 0 || got.Free > got.Size {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := Measure(filepath.Join(dir, "absent")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing directory: got %v", err)
	}
}

// Like some shares, /proc refuses to sync a directory.
func TestDirectoryWithoutSync(t *testing.T) {
	if err := SyncDir("/proc"); !errors.Is(err, unix.EINVAL) {
		t.Errorf("the strict sync gives %v", err)
	}
	if err := SyncDirIfSupported("/proc"); err != nil {
		t.Error(err)
	}
	if err := SyncDirIfSupported(filepath.Join(t.TempDir(), "absent")); err == nil {
		t.Error("another error was ignored too")
	}
}
