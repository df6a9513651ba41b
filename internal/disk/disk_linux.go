package disk

import (
	"cmp"
	"fmt"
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

// deviceWriteCounter returns a function that reports how many writes the block device below dir has
// completed, for any process. The function does not touch that device, and returns 0 without one.
func deviceWriteCounter(dir string) func() uint64 {
	var info unix.Stat_t
	_ = unix.Stat(dir, &info) // after a failure the device is 0:0, which does not exist
	device := uint64(info.Dev)
	path := fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(device), unix.Minor(device))
	return func() (writes uint64) {
		text, _ := os.ReadFile(path)
		var ofReads uint64
		_, _ = fmt.Sscan(string(text), &ofReads, &ofReads, &ofReads, &ofReads, &writes)
		return writes
	}
}
