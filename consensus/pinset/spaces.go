package pinset

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
)

// spaces records when the values of each space last changed. Callers can wait for the next change.
type spaces struct {
	mu      sync.Mutex
	all     uint64            // log index at which the whole state was last loaded
	last    map[string]uint64 // log index of the last change in each space
	updated syncs.Broadcast
	leased  atomic.Uint64 // log index of the last change in any space that is read under a lease
}

func newSpaces() *spaces { return &spaces{last: make(map[string]uint64)} }

// changed records that the log entry at index has changed the values of the given keys.
func (s *spaces) changed(index uint64, keys []string) {
	if len(keys) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		name, _, _ := strings.Cut(key, "/")
		if s.last[name] != index && space.Of(name).Leased {
			s.leased.Store(index)
		}
		s.last[name] = index
	}
	s.updated.Wake()
}

// changedAll records that a snapshot of entry index replaced the whole state.
func (s *spaces) changedAll(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = index
	s.leased.Store(index)
	s.last = make(map[string]uint64)
	s.updated.Wake()
}

// LastLeased returns the index of the last log entry that may have changed a value that peers read
// under a lease. It takes no lock.
func (m *Machine) LastLeased() uint64 { return m.spaces.leased.Load() }

// NextValues waits until a value of a space may have changed after the given log index, and returns
// the index to pass to the next call. Read the values after it has returned. The first call, with
// 0, returns immediately unless nothing was ever applied. Any number of callers may wait. It fails
// with ErrClosed or ctx's error.
func (m *Machine) NextValues(ctx context.Context, space string, seen uint64) (uint64, error) {
	s := m.spaces
	for {
		s.mu.Lock()
		now := max(s.last[space], s.all)
		grew := s.updated.Next()
		s.mu.Unlock()
		if now > seen {
			return now, nil
		}
		if err := m.await(ctx, grew); err != nil {
			return 0, err
		}
	}
}
