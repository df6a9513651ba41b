package cold

import (
	"container/list"
	"context"
	"sync"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// maxAheadBytes and maxAheadRanges bound the ranges that were hinted and not yet read.
	maxAheadBytes, maxAheadRanges = 64 << 20, 1024
	// maxAheadReads leaves some of maxReads to the readers that wait for their first block.
	maxAheadReads = maxReads - 8
	// A range that nobody has read gives way to a new one after minAheadAge, and goes after
	// maxAheadAge.
	minAheadAge, maxAheadAge = 10 * time.Second, 5 * time.Minute
)

// Range is a part of a pack.
type Range struct {
	Name           string
	Offset, Length uint32
}

// readAhead has the ranges that readers have hinted.
type readAhead struct {
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
	slots   chan struct{}

	mu      sync.Mutex
	fetches map[Range]*fetch
	order   list.List // of fetches, oldest first
	bytes   int
}

// fetch is the read of a hinted range.
type fetch struct {
	Range
	began   time.Time
	element *list.Element
	done    chan struct{} // closed when data and err are set
	data    []byte
	err     error
}

func (a *readAhead) start() {
	a.ctx, a.stop = context.WithCancel(context.Background())
	a.slots = make(chan struct{}, maxAheadReads)
	a.fetches = make(map[Range]*fetch)
}

// Close ends the reads of hinted ranges.
func (s *Store) Close() {
	s.ahead.mu.Lock()
	s.ahead.stop()
	s.ahead.mu.Unlock()
	s.ahead.running.Wait()
}

// Read returns a range in a new buffer. The error is [io/fs.ErrNotExist] if the pack is missing or
// too short, or if its bucket or volume is missing.
func (s *Store) Read(ctx context.Context, r Range) ([]byte, error) {
	f := s.ahead.find(r)
	if f == nil {
		data, _, err := s.readIn(ctx, s.place.reads, r)
		return data, err
	}
	request := s.place.readRequest(nil, s.packPath(r.Name), int(r.Length))
	select {
	case <-f.done:
	case <-time.After(request.timeout): // it may wait behind many other hints
		return nil, s.place.explain(request, context.DeadlineExceeded)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if s.ahead.remove(f) || f.err != nil {
		return f.data, f.err
	}
	return s.Read(ctx, r) // another reader owns the buffer
}

// ReadNow is Read for checks: it sends a request of its own, which waits for no reader. It also
// reports whether the response announces the pack's deletion, for [Store.WillExpire].
func (s *Store) ReadNow(ctx context.Context, r Range) (data []byte, expires bool, err error) {
	return s.readIn(ctx, s.place.others, r)
}

func (s *Store) readIn(ctx context.Context, slots chan struct{}, r Range) ([]byte, bool, error) {
	if r.Length == 0 {
		return []byte{}, false, nil
	}
	got, err := s.place.read(ctx, slots, s.packPath(r.Name), int64(r.Offset), int(r.Length))
	if err != nil {
		return nil, false, err
	}
	s.expiry.announced.Store(got.expires)
	return got.data, got.expires, nil
}

// Hint begins to fetch a range for a later Read, unless too many wait already. It does not block.
func (s *Store) Hint(r Range) {
	a := &s.ahead
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.fetches[r] != nil || a.ctx.Err() != nil || !a.makeRoom(int(r.Length)) {
		return
	}
	f := &fetch{Range: r, began: time.Now(), done: make(chan struct{})}
	a.fetches[r], f.element = f, a.order.PushBack(f)
	a.bytes += int(r.Length)
	a.running.Go(func() {
		defer close(f.done)
		if f.err = syncs.Send(a.ctx, a.slots, struct{}{}); f.err == nil {
			f.data, _, f.err = s.readIn(a.ctx, s.place.reads, r)
			<-a.slots
		}
		if f.err != nil {
			a.remove(f)
		}
	})
}

// DropUnread frees the ranges that nobody has read for long. The caller calls it regularly.
func (s *Store) DropUnread() {
	s.ahead.mu.Lock()
	defer s.ahead.mu.Unlock()
	for s.ahead.dropOldest(maxAheadAge) {
	}
}

// makeRoom reports whether another range fits. The caller holds mu.
func (a *readAhead) makeRoom(bytes int) bool {
	for a.bytes+bytes > maxAheadBytes || len(a.fetches) >= maxAheadRanges {
		if !a.dropOldest(minAheadAge) {
			return false
		}
	}
	return true
}

// dropOldest drops the oldest range if it has arrived and has a least age. The caller holds mu.
func (a *readAhead) dropOldest(age time.Duration) bool {
	if a.order.Len() == 0 {
		return false
	}
	f := a.order.Front().Value.(*fetch)
	select {
	case <-f.done:
		return time.Since(f.began) >= age && a.removeLocked(f)
	default:
		return false
	}
}

func (a *readAhead) find(r Range) *fetch {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.fetches[r]
}

// remove removes a fetch, and reports whether it was still there.
func (a *readAhead) remove(f *fetch) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.removeLocked(f)
}

func (a *readAhead) removeLocked(f *fetch) bool {
	if a.fetches[f.Range] != f {
		return false
	}
	delete(a.fetches, f.Range)
	a.order.Remove(f.element)
	a.bytes -= int(f.Length)
	return true
}
