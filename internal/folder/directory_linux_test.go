package folder

import (
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

func TestFullDirectory(t *testing.T) {
	dir := t.TempDir()
	f := open(t, dir, Options{})
	for _, size := range []int{1, 1 << 20} { // below and above the buffer
		testkit.Must(t, os.Symlink("/dev/full", filepath.Join(dir, "new"+PartialSuffix)))
		wantError(t, create(t.Context(), f, size), ErrFull, "free space")
		wantList(t, f, "", nil)
	}
	wantError(t, markFull(&os.PathError{Err: syscall.EDQUOT}), ErrFull, "quota")
	_, err := minFreeWriter{io.Discard, dir, math.MaxInt64}.Write(nil)
	wantError(t, err, ErrFull, "another disk")

	err = f.Create(t.Context(), "new", func(io.Writer) error { return syscall.ENOSPC })
	if err == nil || errors.Is(err, ErrFull) {
		t.Errorf("a full source gives %v", err)
	}
}
