package consensus

import (
	"slices"
	"sync"
	"time"
)

// StepDownWindow is the period that [Leadership.StepDowns] covers.
const StepDownWindow = 10 * time.Minute

// stepDowns has the times at which timeouts have ended this peer's leadership.
type stepDowns struct {
	mu    sync.Mutex
	times []time.Time
}

// update adds times, forgets those from before the window, and returns how many remain.
func (s *stepDowns) update(add ...time.Time) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.times = slices.DeleteFunc(append(s.times, add...), func(at time.Time) bool {
		return time.Since(at) > StepDownWindow
	})
	return len(s.times)
}

// StepDowns returns how often this peer has recently lost the lead although a majority was
// connected. A longer Heartbeat prevents such losses. Handovers and full disks do not count.
func (l *Leadership) StepDowns() int { return l.stepDowns.update() }

// countStepDowns runs until the consensus closes.
func (l *Leadership) countStepDowns() {
	for {
		leader, changed := l.leaders.refresh()
		term := l.raft.CurrentTerm()
		select {
		case <-changed:
		case <-l.life.closing:
			return
		}
		if leader != l.id || l.attemptedIn.Load() == term || l.disk.abstains() {
			continue
		}
		if _, quorum := l.config.electionRank(""); quorum {
			l.stepDowns.update(time.Now())
		}
	}
}
