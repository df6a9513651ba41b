package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// SyncData syncs a file's content and length, but not its times.
func SyncData(f *os.File) error {
	for {
		if err := unix.Fdatasync(int(f.Fd())); err != unix.EINTR {
			return os.NewSyscallError("fdatasync "+f.Name(), err)
		}
	}
}
