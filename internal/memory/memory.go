// Package memory tells caches and budgets how much memory the process may use.
package memory

import (
	"math"
	"runtime/debug"
	"runtime/metrics"
)

// Limit returns the soft memory limit of the process in bytes, or the machine's memory if there is
// no limit.
func Limit() int64 {
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 { // reads the limit
		return limit
	}
	return physical()
}

// IsShort reports whether the live heap takes more than three quarters of the Limit.
func IsShort() bool {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	return live[0].Value.Uint64() > uint64(Limit())/4*3
}
