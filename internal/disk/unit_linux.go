package disk

import (
	"cmp"

	"golang.org/x/sys/unix"
)

// blockSize returns the size in which a file system counts its blocks. On Linux, Bsize is only the
// preferred transfer size, which is much larger on FUSE and virtiofs.
func blockSize(s *unix.Statfs_t) int64 { return cmp.Or(int64(s.Frsize), int64(s.Bsize)) }
