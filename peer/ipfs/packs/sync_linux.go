package packs

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncData syncs a file's content and length.
func syncData(f *os.File) error {
	for {
		if err := unix.Fdatasync(int(f.Fd())); err != unix.EINTR {
			return os.NewSyscallError("fdatasync "+f.Name(), err)
		}
	}
}

// dropPages asks the kernel to drop a file from the page cache, so that the next reads come from
// the disk.
func dropPages(path string) {
	if f, err := os.Open(path); err == nil {
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
		_ = f.Close()
	}
}
