package raftstore

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// swap atomically replaces file b with a. If the file system supports an exchange, a is b's old
// file afterwards, otherwise it is gone.
func swap(a, b string) error {
	err := unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
	if err == nil {
		return nil
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOSYS) {
		return os.Rename(a, b)
	}
	return &os.LinkError{Op: "exchange", Old: a, New: b, Err: err}
}
