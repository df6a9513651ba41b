//go:build !linux

package raftstore

import "os"

// swap atomically replaces file b with a. a is gone afterwards.
func swap(a, b string) error { return os.Rename(a, b) }
