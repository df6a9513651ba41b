package main

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// maxGarbage bounds the garbage that Pace allows on top of a small heap.
	maxGarbage = 96 << 20
	// gatherSeconds is the target interval between two collections.
	gatherSeconds = 4
	// limitShare bounds the garbage on small hosts to the memory limit divided by this number.
	limitShare = 32
	// defaultPercent is Go's default, which lets the heap double between two collections.
	defaultPercent = 100
	// largePercent applies from largeHeap. Most of such a heap is the caches of the databases, which
	// have no pointers and cost a collection little.
	largePercent = 50
	largeHeap    = 128 << 20
	// startPercent applies in the first second, in which a starting peer allocates much.
	startPercent = 400
)

// paceGC adjusts the garbage collector until ctx ends. limit is the result of [memoryLimit].
//
// By default a busy process with a small heap collects many times a second, and requests wait for
// that. Pace lets a few seconds' worth of garbage accumulate, within a bound. An idle process keeps
// the default, and a large heap grows by half.
func paceGC(ctx context.Context, limit int64) {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/scan/stack:bytes"},
		{Name: "/gc/heap/live:bytes"}}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	defer debug.SetGCPercent(defaultPercent)
	metrics.Read(samples)
	debug.SetGCPercent(startPercent)
	for current := startPercent; ; {
		before := samples[0].Value.Uint64()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		metrics.Read(samples)
		live := samples[1].Value.Uint64() + samples[2].Value.Uint64()
		if wanted := percent(samples[0].Value.Uint64()-before, live, limit); wanted != current {
			current = wanted
			debug.SetGCPercent(current)
		}
	}
}

// percent returns the GOGC value for the bytes allocated per second and the live bytes. It changes
// in steps, because each change stops the world.
func percent(allocated, live uint64, limit int64) int {
	if live >= largeHeap {
		return largePercent
	}
	garbage := min(allocated*gatherSeconds, maxGarbage)
	if limit > 0 {
		garbage = min(garbage, uint64(limit)/limitShare)
	}
	const minHeap = 4 << 20 // as in the runtime
	return defaultPercent * max(1, int(garbage/max(live, minHeap)))
}
