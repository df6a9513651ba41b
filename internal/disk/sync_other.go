//go:build !linux

package disk

import "os"

// SyncData syncs a file's content and length.
func SyncData(f *os.File) error { return f.Sync() }
