package packs

import (
	"os"

	"golang.org/x/sys/unix"
)

// startWriting asks the kernel to write a part of a file to the disk, and does not wait for that.
func startWriting(path string, from, length int64) {
	if f, err := os.Open(path); err == nil {
		_ = unix.SyncFileRange(int(f.Fd()), from, length, unix.SYNC_FILE_RANGE_WRITE)
		_ = f.Close()
	}
}

// dropPages asks the kernel to drop a part of a file from the page cache, so that the next reads
// come from the disk. The length 0 means the rest of the file. Unwritten pages stay.
func dropPages(path string, from, length int64) {
	if f, err := os.Open(path); err == nil {
		_ = unix.Fadvise(int(f.Fd()), from, length, unix.FADV_DONTNEED)
		_ = f.Close()
	}
}
