// Package memory tells caches and budgets how much memory the process may use.
package memory

import (
	"math"
	"runtime/debug"
)

// Limit returns the soft memory limit of the process in bytes, or the machine's memory if there is
// no limit.
func Limit() int64 {
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 { // reads the limit
		return limit
	}
	return physical()
}
