package reconcile

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

// queue hands out CIDs to reconcile. Only one worker has a CID at a time. A CID that is added
// meanwhile is queued again. The order is: CIDs with waiting requests, then new changes, then
// results of scans.
type queue struct {
	mu       sync.Mutex
	urgent   []cid.Cid
	fresh    []cid.Cid
	scanned  []cid.Cid
	entries  map[cid.Cid]queueEntry
	waiting  int // entries without a worker
	timers   map[cid.Cid]*time.Timer
	wake     chan struct{}   // has a token when a CID may be available
	dequeued syncs.Broadcast // wakes its waiters when a CID is taken
	closed   bool
}

type queueEntry struct {
	taken   bool // a worker has the CID
	requeue bool // the CID was added again while a worker had it
	urgent  bool // the CID is in queue.urgent
}

func newQueue() *queue {
	return &queue{
		entries: make(map[cid.Cid]queueEntry),
		timers:  make(map[cid.Cid]*time.Timer),
		wake:    make(chan struct{}, 1),
	}
}

// add queues c. Fresh CIDs overtake those of a scan.
func (q *queue) add(c cid.Cid, fresh bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.push(c, fresh)
}

func (q *queue) push(c cid.Cid, fresh bool) {
	if q.closed {
		return
	}
	if t, ok := q.timers[c]; ok {
		t.Stop()
		delete(q.timers, c)
	}
	if e, ok := q.entries[c]; ok {
		e.requeue = e.taken
		q.entries[c] = e
		return
	}
	q.entries[c] = queueEntry{}
	q.waiting++
	if fresh {
		q.fresh = append(q.fresh, c)
	} else {
		q.scanned = append(q.scanned, c)
	}
	q.signal()
}

func (q *queue) signal() { syncs.Notify(q.wake) }

// awaitCapacity waits until fewer than limit CIDs are queued.
func (q *queue) awaitCapacity(ctx context.Context, limit int) error {
	for {
		q.mu.Lock()
		waiting := q.waiting
		dequeued := q.dequeued.Next()
		q.mu.Unlock()
		if waiting < limit {
			return nil
		}
		select {
		case <-dequeued:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// promote moves c to the urgent CIDs, if it is queued.
func (q *queue) promote(c cid.Cid) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if e, ok := q.entries[c]; ok && !e.taken && !e.urgent {
		e.urgent = true
		q.entries[c] = e
		q.urgent = append(q.urgent, c) // pop skips its entry in the other list
		q.signal()
	}
}

// addAfter queues c after d, unless it is queued earlier.
func (q *queue) addAfter(c cid.Cid, d time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || q.timers[c] != nil {
		return
	}
	q.timers[c] = time.AfterFunc(d, func() { q.add(c, false) })
}

// take waits for a CID. The caller must call done with it.
func (q *queue) take(ctx context.Context) (cid.Cid, error) {
	for {
		if c, ok := q.pop(); ok {
			return c, nil
		}
		select {
		case <-ctx.Done():
			return cid.Undef, ctx.Err()
		case <-q.wake:
		}
	}
}

func (q *queue) pop() (cid.Cid, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, list := range []*[]cid.Cid{&q.urgent, &q.fresh, &q.scanned} {
		for len(*list) > 0 {
			c := (*list)[0]
			*list = (*list)[1:]
			e, ok := q.entries[c]
			if !ok || e.taken || (e.urgent && list != &q.urgent) {
				continue // a stale duplicate; the urgent list's entry is used
			}
			q.entries[c] = queueEntry{taken: true}
			q.waiting--
			q.dequeued.Wake()
			if q.waiting > 0 {
				q.signal() // wake another worker
			}
			return c, true
		}
	}
	return cid.Undef, false
}

// done releases c. It is queued again if it was added meanwhile.
func (q *queue) done(c cid.Cid) {
	q.mu.Lock()
	defer q.mu.Unlock()
	again := q.entries[c].requeue
	delete(q.entries, c)
	if again {
		q.push(c, true)
	}
}

// len counts the queued CIDs.
func (q *queue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiting
}

// close stops the timers. Later calls queue nothing.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	for _, t := range q.timers {
		t.Stop()
	}
	clear(q.timers)
}
