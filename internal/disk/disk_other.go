//go:build !linux

package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// SyncData syncs a file's content and length.
func SyncData(f *os.File) error { return f.Sync() }

// blockSize returns the size in which a file system counts its blocks.
func blockSize(s *unix.Statfs_t) int64 { return int64(s.Bsize) }
