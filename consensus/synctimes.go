package consensus

import (
	"slices"
	"sync"
	"time"
)

const (
	// syncSpacing is the least time between two samples, so that a burst of writes has few.
	syncSpacing = time.Second
	// syncWindow is the period that the samples cover, unless it has fewer than minSyncSamples.
	syncWindow     = 20 * time.Second
	minSyncSamples = 8
	// syncExpiry is the time without a write after which the speed of the disk is unknown.
	syncExpiry = time.Minute
)

// syncTimes samples how long the log takes to write and sync entries.
type syncTimes struct {
	mu      sync.Mutex
	samples []syncSample // the oldest first
}

type syncSample struct {
	at   time.Time
	took time.Duration
}

func (s *syncTimes) add(took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.samples); n > 0 && time.Since(s.samples[n-1].at) < syncSpacing {
		return
	}
	s.samples = append(s.samples, syncSample{time.Now(), took})
	for len(s.samples) > minSyncSamples && time.Since(s.samples[0].at) > syncWindow {
		s.samples = slices.Delete(s.samples, 0, 1)
	}
}

// lowerQuartile returns the time that three in four samples have reached, or 0 if it is unknown.
func (s *syncTimes) lowerQuartile() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.samples)
	if n < minSyncSamples || time.Since(s.samples[n-1].at) > syncExpiry {
		return 0
	}
	times := make([]time.Duration, n)
	for i, sample := range s.samples {
		times[i] = sample.took
	}
	slices.Sort(times)
	return times[n/4]
}

// SyncTime returns how long most recent syncs of this peer's log have taken at least, or 0 if there
// were too few. A short stall does not raise it.
func (l *Leadership) SyncTime() time.Duration { return l.disk.syncTimes.lowerQuartile() }
