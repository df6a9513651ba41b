package ipfs

import (
	"os"
	"runtime"
)

// walkProcessors is one each for a walk and for the compaction of the index, and two for requests.
const walkProcessors = 4

// addProcessors lets Go run more threads than a small machine has cores, until restore is called.
// While all of Go's processors are busy, it looks for network events only every 10 ms, and one
// write needs several events. The kernel, however, runs a waking thread at once. On two
// cores, the p99 of small adds during a collection is 24 ms instead of 49.
//
// It respects a user's GOMAXPROCS, and a container's quota, which more threads would use up.
func addProcessors() (restore func()) {
	n := runtime.GOMAXPROCS(0)
	if os.Getenv("GOMAXPROCS") != "" || n < runtime.NumCPU() || n >= walkProcessors {
		return func() {}
	}
	runtime.GOMAXPROCS(walkProcessors)
	return runtime.SetDefaultGOMAXPROCS
}
