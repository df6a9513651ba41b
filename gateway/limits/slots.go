package limits

import (
	"container/list"
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// slots bounds concurrent requests, and preempts stalled ones when it is full.
type slots struct {
	capacity int // 0: any number
	// How long a request may make no progress before any other may preempt it.
	stallTimeout time.Duration

	mu        sync.Mutex
	taken     list.List                 // slots in use, the oldest first
	clients   map[netip.Addr]*slotOwner // clients with slots
	preempted int                       // preempted requests that have not returned yet
	search    victimSearch
}

// victimSearch is the last search for a stalled request. A client with at least as many slots must
// wait until the next one.
type victimSearch struct {
	share int
	until time.Time
}

const (
	// greedyDivisor is how much sooner a request is preempted if its client holds more slots than the
	// new one.
	greedyDivisor = 10
	// overShareFactor is how much longer a client waits for another slot when it already has its
	// share. Each slot that is preempted wastes a search for content, and no client would gain.
	overShareFactor = 4
)

const (
	// searchPause is the delay after an unsuccessful search, which has checked all slots.
	searchPause = 10 * time.Millisecond
	// overSharePause is the delay after giving a slot to a client that already had its share.
	// Otherwise many slots would be preempted at the same time.
	overSharePause = 10 * time.Millisecond
)

// slotOwner counts the concurrency slots that one client holds.
type slotOwner struct{ slots int }

func (o *slotOwner) count() int {
	if o == nil {
		return 0
	}
	return o.slots
}

// slot is one running request's share of the concurrency limit.
type slot struct {
	client   netip.Addr
	owner    *slotOwner
	progress atomic.Int64 // time of the last write, in nanoseconds since 1970
	metered  atomic.Bool  // the request waits for the peer's rate, so it is not stalled
	cancel   context.CancelCauseFunc
	element  *list.Element // nil after the request was preempted
}

func (s *slot) touch() { s.progress.Store(time.Now().UnixNano()) }

// heldBy returns the number of slots of a client.
func (s *slots) heldBy(client netip.Addr) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.clients[client].count()
}

// take takes a slot for a client's request. If all are in use, it cancels a stalled request with
// the given cause. It prefers one from the client with the most slots, if that client has far more
// than this one would. It returns nil if no request is stuck. The caller must call release.
func (s *slots) take(client netip.Addr, end context.CancelCauseFunc, cause error) *slot {
	mine := &slot{client: client, cancel: end}
	mine.touch()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.capacity > 0 && s.taken.Len() >= s.capacity {
		stuck := s.victim(s.clients[client].count() + 1)
		if stuck == nil {
			return nil
		}
		s.remove(stuck)
		s.preempted++
		stuck.cancel(cause)
	}
	if s.clients == nil {
		s.clients = make(map[netip.Addr]*slotOwner)
	}
	// The preempted request may have had the client's last slot.
	mine.owner = s.clients[client]
	if mine.owner == nil {
		mine.owner = new(slotOwner)
		s.clients[client] = mine.owner
	}
	mine.owner.slots++
	mine.element = s.taken.PushBack(mine)
	return mine
}

// victim returns a request to preempt for a client that would then hold share slots. Preempted
// requests still cost resources, so there are never more of them than slots.
func (s *slots) victim(share int) *slot {
	now := time.Now()
	if s.preempted >= s.capacity || share >= s.search.share && now.Before(s.search.until) {
		return nil
	}
	greedy := s.longestStalled(now.Add(-s.stallTimeout/greedyDivisor), func(one *slot) int {
		if n := one.owner.slots; n > share+share/2 { // similar clients would preempt each other
			return n
		}
		return 0
	})
	if greedy != nil {
		return greedy
	}
	stallTimeout := s.stallTimeout
	pause := time.Duration(0)
	if share > s.capacity/len(s.clients) {
		stallTimeout = overShareFactor * stallTimeout
		pause = overSharePause
	}
	stuck := s.longestStalled(now.Add(-stallTimeout), func(one *slot) int {
		if one.metered.Load() {
			return 0
		}
		return 1
	})
	if stuck == nil {
		pause = searchPause
	}
	s.search = victimSearch{share, now.Add(pause)}
	return stuck
}

// longestStalled returns the longest-stalled slot among the slots with the greatest weight. Its
// last progress must be no later than before, unless it waits for the rate. Slots with weight 0 do
// not count.
func (s *slots) longestStalled(before time.Time, weigh func(*slot) int) (found *slot) {
	oldest := before.UnixNano()
	heaviest := 0
	for e := s.taken.Front(); e != nil; e = e.Next() {
		one := e.Value.(*slot)
		at := one.progress.Load()
		weight := weigh(one)
		isIdle := at <= before.UnixNano() || one.metered.Load()
		if isIdle && weight > 0 && (weight > heaviest || weight == heaviest && at < oldest) {
			found = one
			oldest = at
			heaviest = weight
		}
	}
	return found
}

func (s *slots) release(one *slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if one.element == nil {
		s.preempted--
		return
	}
	s.remove(one)
}

func (s *slots) remove(one *slot) {
	s.taken.Remove(one.element)
	one.element = nil
	one.owner.slots--
	if one.owner.slots == 0 {
		delete(s.clients, one.client)
	}
}
