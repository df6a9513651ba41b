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

// deviceWriteCounter returns a counter that stays 0, so only probes show the progress of a disk.
func deviceWriteCounter(string) func() uint64 { return func() uint64 { return 0 } }
