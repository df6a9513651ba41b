package pinset

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// historyLen is how many events are kept in memory.
const historyLen = 1 << 16

// ErrForgotten reports that events after the given position are no longer kept. The caller must
// read the whole state again.
var ErrForgotten = errors.New("these changes are no longer kept")

// Position is a position in the history of the state: after the first Count events of entry Index.
// It means the same on every peer.
type Position struct{ Index, Count uint64 }

// Behind returns the position after all events of an entry.
func Behind(index uint64) Position { return Position{index, math.MaxUint64} }

// Event is one change of the pinset.
type Event struct {
	At   Position // the position after this event
	Kind OpKind   // OpPin or OpUnpin
	Cid  api.Cid
	Name string    // of the pin; empty for OpUnpin
	Time time.Time // by the clock of the leader
	By   string    // account behind the change; empty: the cluster, or unknown
	// Source describes the request behind the change, see ByKey; empty: unknown.
	Source string
	// Shares has the accounts whose claims have changed. It is empty if only the cluster has any.
	Shares []Share
}

// history keeps the latest events in memory. It has none from before the peer's start or before the
// last snapshot that the peer received.
type history struct {
	mu     sync.Mutex
	events []Event // a ring once it is full
	first  int     // index of the oldest event
	floor  uint64  // events of entries up to this one may be missing
	grown  chan struct{}
}

func newHistory() *history { return &history{grown: make(chan struct{})} }

// restart drops all events and notes that those up to entry index are missing.
func (h *history) restart(index uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events, h.first, h.floor = nil, 0, index
	h.wake()
}

func (h *history) add(events []Event) {
	if len(events) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range events {
		if len(h.events) < historyLen {
			h.events = append(h.events, e)
			continue
		}
		h.floor = h.events[h.first].At.Index
		h.events[h.first] = e
		h.first = (h.first + 1) % historyLen
	}
	h.wake()
}

func (h *history) wake() {
	close(h.grown)
	h.grown = make(chan struct{})
}

// after returns up to limit events after a position. If there are none, the channel closes with the
// next event.
func (h *history) after(p Position, limit int) ([]Event, <-chan struct{}, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p.Index < h.floor || h.floor > 0 && p.Index == h.floor && p != Behind(h.floor) && !h.has(p) {
		return nil, nil, ErrForgotten
	}
	var found []Event
	for i := h.search(p); i < len(h.events) && len(found) < limit; i++ {
		found = append(found, h.at(i))
	}
	return found, h.grown, nil
}

// next returns a channel that closes with the next event.
func (h *history) next() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.grown
}

func (h *history) at(i int) Event { return h.events[(h.first+i)%len(h.events)] }

// search returns the index of the first event after p.
func (h *history) search(p Position) int {
	low, high := 0, len(h.events)
	for low < high {
		middle := (low + high) / 2
		if at := h.at(middle).At; at.Index > p.Index || at.Index == p.Index && at.Count > p.Count {
			high = middle
		} else {
			low = middle + 1
		}
	}
	return low
}

func (h *history) has(p Position) bool {
	i := h.search(p)
	return i > 0 && h.at(i-1).At == p
}

// Remembers reports whether all changes of the pinset after a position are kept.
func (m *Machine) Remembers(p Position) bool {
	_, err := m.EventsAfter(context.Background(), p, 0)
	return err == nil
}

// Recent returns up to limit of the latest changes of the pinset, oldest first.
func (m *Machine) Recent(limit int) (found []Event) {
	// There are none if the state is closing.
	_ = m.EventsBefore(context.Background(), time.Time{}, func(e Event) bool {
		found = append(found, e)
		return len(found) < limit
	})
	found = found[:min(len(found), limit)]
	slices.Reverse(found)
	return found
}

// Events waits for changes of the pinset after a position and returns up to limit of them. It fails
// with ErrForgotten, ErrClosed or ctx's error.
func (m *Machine) Events(ctx context.Context, after Position, limit int) ([]Event, error) {
	for {
		events, grown, err := m.history.after(after, limit)
		if errors.Is(err, ErrForgotten) { // the disk has more
			grown = m.history.next()
			events, err = m.EventsAfter(ctx, after, limit)
		}
		if err != nil || len(events) > 0 {
			return events, err
		}
		select {
		case <-grown:
		case <-m.done:
			return nil, ErrClosed
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Removed returns the CIDs unpinned after log index seen, oldest first, and the index for the next
// call. Some of them may be pinned again. ok is false if the changes since seen are no longer kept.
func (m *Machine) Removed(seen uint64) (cids []api.Cid, now uint64, ok bool) {
	now = m.Applied() // read first: a CID may be listed twice, but none is missed
	events, _, err := m.history.after(Behind(seen), historyLen)
	if err != nil {
		return nil, now, false
	}
	for _, e := range events {
		if e.Kind == OpUnpin {
			cids = append(cids, e.Cid)
		}
	}
	return cids, now, true
}
