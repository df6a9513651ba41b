package hot

import (
	"math"
	"runtime/debug"
)

const (
	// memoryShare is the divisor for the default size of a cache: 256 MiB of 4 GiB.
	memoryShare = 16
	// maxDefaultMemory is the maximum default size of a cache.
	maxDefaultMemory = 1 << 30
)

// DefaultMemory returns a sixteenth of the process's memory limit, or of the machine's memory if
// there is no limit, but at most 1 GiB.
func DefaultMemory() int64 {
	limit := debug.SetMemoryLimit(-1) // reads the limit
	if limit == math.MaxInt64 {
		limit = physicalMemory()
	}
	return min(limit/memoryShare, maxDefaultMemory)
}
