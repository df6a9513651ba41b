package pinset

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
)

// spaceTracker records when the values of each space last changed. Callers can wait for the next
// change.
type spaceTracker struct {
	mu   sync.Mutex
	all  uint64            // log index at which the whole state was last loaded
	last map[string]uint64 // log index of the last change in each space
	// waiting has a channel for each waiting caller, with the spaces whose changes wake that caller.
	waiting map[chan struct{}][]string
	leased  atomic.Uint64 // log index of the last change in any space that is read under a lease
}

func newSpaceTracker() *spaceTracker {
	return &spaceTracker{last: make(map[string]uint64), waiting: make(map[chan struct{}][]string)}
}

// changed records that the log entry at index has changed the values of the given keys.
func (s *spaceTracker) changed(index uint64, keys []string) {
	if len(keys) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		name, _, _ := strings.Cut(key, "/")
		if space.IsLeased(key) {
			s.leased.Store(index)
		}
		s.last[name] = index
	}
	for wake, names := range s.waiting {
		if slices.ContainsFunc(names, func(name string) bool { return s.last[name] == index }) {
			syncs.Notify(wake)
		}
	}
}

// changedAll records that a snapshot of entry index replaced the whole state.
func (s *spaceTracker) changedAll(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = index
	s.leased.Store(index)
	s.last = make(map[string]uint64)
	for wake := range s.waiting {
		syncs.Notify(wake)
	}
}

// lastChange returns the log index of the last change in any of the named spaces.
func (s *spaceTracker) lastChange(names []string) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	index := s.all
	for _, name := range names {
		index = max(index, s.last[name])
	}
	return index
}

// subscribe returns a channel that gets a token after each change in the named spaces, until stop
// is called.
func (s *spaceTracker) subscribe(names []string) (_ <-chan struct{}, stop func()) {
	wake := make(chan struct{}, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting[wake] = slices.Clone(names)
	return wake, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.waiting, wake)
	}
}

// LastLeased returns the index of the last log entry that may have changed a value that peers read
// under a lease. It takes no lock.
func (m *Machine) LastLeased() uint64 { return m.spaces.leased.Load() }

// NextValues waits until a value of a space may have changed after the given log index, and returns
// the index to pass to the next call. Read the values after it has returned. The first call, with
// 0, returns immediately unless nothing was ever applied. Any number of callers may wait. It fails
// with ErrClosed or ctx's error.
func (m *Machine) NextValues(ctx context.Context, space string, seen uint64) (uint64, error) {
	return m.NextValuesIn(ctx, []string{space}, seen)
}

// NextValuesIn is NextValues for a change in any of several spaces.
func (m *Machine) NextValuesIn(ctx context.Context, spaces []string, seen uint64) (uint64, error) {
	var changed <-chan struct{}
	if ctx.Err() == nil { // many requests pass a cancelled context, and never wait
		var stop func()
		changed, stop = m.spaces.subscribe(spaces)
		defer stop()
	}
	for {
		if now := m.spaces.lastChange(spaces); now > seen {
			return now, nil
		}
		if err := m.await(ctx, changed); err != nil {
			return 0, err
		}
	}
}
