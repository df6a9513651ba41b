package consensus

import (
	"slices"
	"sync"
	"time"
)

// StepDownWindow is the period that [Consensus.StepDowns] covers.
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
func (c *Consensus) StepDowns() int { return c.stepDowns.update() }

// countStepDowns runs until the consensus closes.
func (c *Consensus) countStepDowns() {
	for {
		leads, changed := c.Elected()
		term := c.raft.CurrentTerm()
		select {
		case <-changed:
		case <-c.closing:
			return
		}
		if !leads || c.transfers.attemptedIn.Load() == term || c.disk.abstains() {
			continue
		}
		if _, quorum := c.electionRank(""); quorum {
			c.stepDowns.update(time.Now())
		}
	}
}
