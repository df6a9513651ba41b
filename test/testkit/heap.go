package testkit

import "runtime"

// LiveHeap returns the bytes and the objects that the process still uses. Tests that call it must
// not run in parallel with others.
func LiveHeap() (bytes, objects int64) {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc), int64(stats.HeapObjects)
}
