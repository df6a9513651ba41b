package ipfs

import (
	"slices"
	"sync"
	"time"
)

const (
	// growthEvery is how often the size of pins and files is sampled; samples last growthWindow.
	growthEvery  = time.Hour
	growthWindow = 7 * 24 * time.Hour
	// minGrowthWindow is the shortest history that allows an estimate.
	minGrowthWindow = 6 * time.Hour
)

// growth records the size of pins and files since the process started.
type growth struct {
	mu      sync.Mutex
	samples []sizeSample
}

type sizeSample struct {
	at    time.Time
	bytes int64
}

func (g *growth) note(now time.Time, bytes int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if n := len(g.samples); n > 0 && now.Sub(g.samples[n-1].at) < growthEvery {
		return
	}
	g.samples = append(g.samples, sizeSample{now, bytes})
	g.samples = slices.DeleteFunc(g.samples,
		func(s sizeSample) bool { return now.Sub(s.at) > growthWindow })
}

// fullIn estimates the time until the free space runs out at the recorded rate; 0: unknown, or no
// growth.
func (g *growth) fullIn(now time.Time, bytes, free int64) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.samples) == 0 {
		return 0
	}
	first := g.samples[0]
	past := now.Sub(first.at)
	grown := bytes - first.bytes
	if past < minGrowthWindow || grown <= 0 {
		return 0
	}
	const longest = 10 * 365 * 24 * time.Hour
	left := past.Seconds() * float64(free) / float64(grown)
	return time.Duration(min(left, longest.Seconds()) * float64(time.Second))
}
