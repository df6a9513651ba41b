//go:build !linux

package packs

import "os"

// syncData syncs a file's content and length.
func syncData(f *os.File) error { return f.Sync() }

func startWriting(string, int64, int64) {}

func dropPages(string, int64, int64) {}
