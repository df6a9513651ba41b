package syncs

import (
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
)

// The compiler must keep the frame that makes the stack grow.
func TestGrowStack(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection shrinks stacks
	stackBytes := func() int64 {
		sample := []metrics.Sample{{Name: "/memory/classes/heap/stacks:bytes"}}
		metrics.Read(sample)
		return int64(sample[0].Value.Uint64())
	}
	const goroutines = 256
	var grown, ended sync.WaitGroup
	defer ended.Wait()
	measured := make(chan struct{})
	defer close(measured)
	before := stackBytes()
	for range goroutines {
		grown.Add(1)
		ended.Go(func() {
			GrowStack()
			grown.Done()
			<-measured
		})
	}
	grown.Wait()
	if each := (stackBytes() - before) / goroutines; each < 24<<10 {
		t.Errorf("each stack has %d bytes, want about 32 KiB", each)
	}
}
