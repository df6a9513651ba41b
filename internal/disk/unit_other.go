//go:build !linux

package disk

import "golang.org/x/sys/unix"

// unit returns the size in which a file system counts its blocks.
func unit(s *unix.Statfs_t) int64 { return int64(s.Bsize) }
