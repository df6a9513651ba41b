package packs

import (
	"errors"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// denied runs f while this goroutine has no permission for path, even as root.
func denied(t *testing.T, path string, f func()) {
	t.Helper()
	if err := os.Chmod(path, 0); err != nil {
		t.Fatal(err)
	}
	defer os.Chmod(path, 0o700)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_ = unix.Setfsuid(65534) // has an effect only for root
	defer unix.Setfsuid(os.Geteuid())
	f()
}

// A wrong owner or mode fails reads for as long as it lasts, and loses no block.
func TestDeniedPackIsNotLost(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, mixed(30)...)
	put(t, s, Kept, all...)
	endPack(t, s)
	for _, path := range []string{s.opts.Dir, files(t, dir, packSuffix)[0]} {
		denied(t, path, func() {
			_, err := s.Get(Kept, all[0].Hash)
			if !errors.Is(err, os.ErrPermission) || errors.Is(err, ErrNotFound) {
				t.Errorf("read without permission for %s: got %v", path, err)
			}
			err = s.Verify(t.Context(), noThrottle, func(Progress) {})
			if !errors.Is(err, os.ErrPermission) {
				t.Errorf("verify without permission for %s: got %v", path, err)
			}
		})
	}
	if stats := s.Stats(); stats.Damaged != 0 || stats.Missing != 0 {
		t.Errorf("%d damages, %d blocks missing", stats.Damaged, stats.Missing)
	}
	want(t, s, all, 30, "with permission again")
}
