package syncs

import (
	"sync"
	"time"
)

// Sampler makes a measurement that may block for good, as on a hung disk, and lets no caller wait
// long for it. At most one measurement runs at a time. Any goroutine may use it.
type Sampler[T any] struct {
	measure  func() T
	patience time.Duration
	owner    *Gate
	turn     chan struct{} // a lock, held during a measurement

	mu      sync.Mutex
	last    T
	overdue bool // the running measurement has outlasted a caller's patience
}

// NewSampler returns a sampler whose measurements run in goroutines of owner.
func NewSampler[T any](owner *Gate, patience time.Duration, measure func() T) *Sampler[T] {
	return &Sampler[T]{measure: measure, patience: patience, owner: owner,
		turn: make(chan struct{}, 1)}
}

// Get returns a new measurement. If that takes too long, or the owner is closed, it returns the
// previous one, or the zero value. It does not wait again for a measurement that is overdue.
func (s *Sampler[T]) Get() T {
	if last, overdue := s.latest(); overdue {
		return last
	}
	timeout := time.NewTimer(s.patience)
	defer timeout.Stop()
	select {
	case s.turn <- struct{}{}:
		s.measureUntil(timeout.C)
	case <-timeout.C:
	}
	last, _ := s.latest()
	return last
}

// Last returns the latest measurement, and starts none.
func (s *Sampler[T]) Last() T {
	last, _ := s.latest()
	return last
}

func (s *Sampler[T]) latest() (last T, overdue bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last, s.overdue
}

// measureUntil starts a measurement, and waits for it or for timeout. The caller has taken turn.
func (s *Sampler[T]) measureUntil(timeout <-chan time.Time) {
	done, running := make(chan struct{}), true
	started := s.owner.Go(func() {
		value := s.measure()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.last, s.overdue, running = value, false, false
		<-s.turn
		close(done)
	})
	if !started {
		<-s.turn
		return
	}
	select {
	case <-done:
	case <-timeout:
		s.mu.Lock()
		defer s.mu.Unlock()
		s.overdue = s.overdue || running
	}
}
