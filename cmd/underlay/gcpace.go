package main

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// targetHeap is the size to which paceGC lets a small heap grow with garbage.
	targetHeap = 112 << 20
	// gcIntervalSeconds is the target interval between two collections.
	gcIntervalSeconds = 4
	// limitShare bounds the garbage on small hosts to the memory limit divided by this number.
	limitShare = 32
	// defaultPercent is Go's default, which lets the heap double between two collections.
	defaultPercent = 100
	// largePercent replaces defaultPercent once the live heap reaches largeHeap. Most of such a heap
	// is the caches of the databases, which have no pointers and cost a collection little.
	largePercent = 50
	largeHeap    = 48 << 20
	// scanFactor is the garbage that a large heap may have for each live byte with pointers. Those
	// bytes determine the cost of a collection, and unavailable pins consist of them.
	scanFactor = 3
)

// paceGC adjusts the garbage collector until ctx ends. limit is the result of [memoryLimit].
//
// By default a busy process with a small heap collects many times a second, and requests wait for
// that. paceGC lets a few seconds' worth of garbage accumulate, within a bound. A small heap may
// always double, and a large one may always grow by half, or by more if it has many pointers.
func paceGC(ctx context.Context, limit int64) {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/scan/stack:bytes"},
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	tick := time.NewTimer(syncs.UntilTick(time.Second))
	defer tick.Stop()
	defer debug.SetGCPercent(defaultPercent)
	var before, scanned uint64
	rate := uint64(targetHeap) // bytes per second; a starting peer allocates much
	collected := afterCollection()
	for current, ticked := defaultPercent, false; ; {
		metrics.Read(samples)
		if allocated := samples[0].Value.Uint64(); ticked {
			rate, before = allocated-before, allocated
		} else { // later the metric includes new garbage
			scanned = samples[3].Value.Uint64()
		}
		live := samples[1].Value.Uint64() + samples[2].Value.Uint64()
		if wanted := gcPercent(rate, live, scanned, limit); wanted != current {
			current = wanted
			debug.SetGCPercent(current)
		}
		select {
		case <-tick.C:
			ticked = true
			tick.Reset(syncs.UntilTick(time.Second))
		case <-collected: // at once, because a high GOGC on a grown heap would overshoot
			collected, ticked = afterCollection(), false
		case <-ctx.Done():
			return
		}
	}
}

// afterCollection returns a channel that is closed when Go has next collected its garbage.
func afterCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(c chan struct{}) { close(c) }, done)
	return done
}

// gcPercent returns the GOGC value for the bytes allocated per second, the live bytes, and the live
// bytes with pointers. The value changes in steps, because each change stops the world.
func gcPercent(allocated, live, scanned uint64, limit int64) int {
	most := uint64(targetHeap)
	if limit > 0 {
		most = min(most, uint64(limit)/limitShare)
	}
	least := defaultPercent
	garbage := min(allocated*gcIntervalSeconds, targetHeap-min(live, targetHeap), most)
	if live >= largeHeap {
		least = largePercent
		garbage = max(garbage, min(scanFactor*scanned, 2*most))
	}
	const minHeap = 4 << 20 // as in the runtime
	const step = 25
	return max(least, int(100*garbage/max(live, minHeap))/step*step)
}
