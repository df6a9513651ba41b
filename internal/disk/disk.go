// Package disk measures file systems, counts and watches the I/O of stores, writes private files
// atomically, and tells damaged data from data that cannot be read at the moment.
package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Space is the capacity of a file system.
type Space struct {
	Size, Free         int64  // bytes; Free excludes the blocks reserved for root
	Inodes, FreeInodes uint64 // both 0 if the file system has no fixed number
	// Unsized means that the file system reports no size, as ramfs and some FUSE mounts do. Size and
	// Free are then so large that no check of free space fails.
	Unsized bool
}

// Measure returns the capacity of the file system that contains path.
func Measure(path string) (Space, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return Space{}, fmt.Errorf("measure free space of %s: %w", path, err)
	}
	return spaceOf(&s), nil
}

func spaceOf(s *unix.Statfs_t) Space {
	if s.Blocks == 0 {
		const plenty = 1 << 50
		return Space{Size: plenty, Free: plenty, Unsized: true}
	}
	return Space{Size: int64(s.Blocks) * blockSize(s), Free: int64(s.Bavail) * blockSize(s),
		Inodes: uint64(s.Files), FreeInodes: uint64(s.Ffree)}
}

// Unreachable reports whether this user cannot enter one of the directories above a path.
func Unreachable(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.ENOTDIR)
}

// NameUser adds the numbers of this process's user and group to an error about a file's
// permissions. The owner of a container's volume must match them. Other errors stay as they are.
func NameUser(err error) error {
	if !errors.Is(err, unix.EACCES) || !errors.As(err, new(*fs.PathError)) {
		return err
	}
	return fmt.Errorf("%w; the peer runs as user %d and group %d, so give them access to the file or "+
		"its volume, for example with chown", err, os.Geteuid(), os.Getegid())
}

// SameFileSystem reports whether two paths exist on one file system.
func SameFileSystem(a, b string) bool {
	var x, y unix.Stat_t
	return unix.Stat(a, &x) == nil && unix.Stat(b, &y) == nil && x.Dev == y.Dev
}
