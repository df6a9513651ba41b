package bench

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

// loadResult has the times of a load.
type loadResult struct {
	took      time.Duration
	latencies []time.Duration // sorted
}

// load calls do once for every CID, on the hosts in turn, with this many clients at a time. A
// failed call ends the benchmark.
func load(b *testing.B, s *side, clients int, cids []string,
	do func(host int, cid string) error) loadResult {
	b.Helper()
	latencies := make([]time.Duration, len(cids))
	var next atomic.Int64
	var g errgroup.Group
	began := time.Now()
	for range clients {
		g.Go(func() error {
			for {
				i := int(next.Add(1)) - 1
				if i >= len(cids) {
					return nil
				}
				start := time.Now()
				if err := do(i%len(s.hosts), cids[i]); err != nil {
					return err
				}
				latencies[i] = time.Since(start)
			}
		})
	}
	err := g.Wait()
	took := time.Since(began)
	if err != nil {
		b.Fatalf("%s, %d clients: %v", s.name, clients, err)
	}
	slices.Sort(latencies)
	return loadResult{took: took, latencies: latencies}
}

func perSecond(n int, took time.Duration) float64 { return float64(n) / took.Seconds() }

// quantile returns a quantile of sorted durations in milliseconds.
func quantile(sorted []time.Duration, share float64) float64 {
	if len(sorted) == 0 {
		return 0
	}
	i := int(share * float64(len(sorted)))
	return milliseconds(sorted[min(i, len(sorted)-1)])
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
