package disk

import (
	"cmp"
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

// blockSize returns the size in which a file system counts its blocks. On Linux, Bsize is only the
// preferred transfer size, which is much larger on FUSE and virtiofs.
func blockSize(s *unix.Statfs_t) int64 { return cmp.Or(int64(s.Frsize), int64(s.Bsize)) }
