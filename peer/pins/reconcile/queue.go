package reconcile

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

// trigger is the reason for an attempt. A lower trigger is served first.
type trigger uint8

const (
	changed trigger = iota // a change of the pin, or a user's request
	scanned
	retried
	triggerCount
)

// queue hands out CIDs to reconcile. Only one worker has a CID at a time. A CID that is added
// meanwhile is queued again. CIDs with waiting requests come first, and then the others by their
// triggers.
type queue struct {
	mu       sync.Mutex
	urgent   []cid.Cid
	lists    [triggerCount][]cid.Cid
	entries  map[cid.Cid]queueEntry
	waiting  [triggerCount]int // entries without a worker
	timers   map[cid.Cid]*time.Timer
	wake     chan struct{}   // has a token when a CID may be available
	dequeued syncs.Broadcast // wakes its waiters when a CID is taken
	closed   bool
}

type queueEntry struct {
	trigger trigger // of the next attempt
	taken   bool    // a worker has the CID
	requeue bool    // the CID was added again while a worker had it
	restart bool    // a stalled search of that worker should end
	urgent  bool    // the CID is in queue.urgent
	queued  int64   // when the CID last got its trigger, in nanoseconds since 1970
}

func newQueue() *queue {
	return &queue{
		entries: make(map[cid.Cid]queueEntry),
		timers:  make(map[cid.Cid]*time.Timer),
		wake:    make(chan struct{}, 1),
	}
}

// add queues c. A CID that is added twice keeps the lower trigger.
func (q *queue) add(c cid.Cid, why trigger) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.push(c, why)
}

// restart is add, but also asks a running search for c to end once it has stalled.
func (q *queue) restart(c cid.Cid, why trigger) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.push(c, why)
	if e := q.entries[c]; e.requeue {
		e.restart = true
		q.entries[c] = e
	}
}

// shouldRestart reports whether restart was called since a worker has taken c.
func (q *queue) shouldRestart(c cid.Cid) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.entries[c].restart
}

// isRequested reports whether c has changed or was requested since a worker has taken it.
func (q *queue) isRequested(c cid.Cid) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := q.entries[c]
	return e.requeue && e.trigger == changed
}

func (q *queue) push(c cid.Cid, why trigger) {
	if q.closed {
		return
	}
	q.stopTimer(c)
	e, known := q.entries[c]
	switch {
	case e.taken:
		e.trigger, e.requeue = min(e.trigger, why), true
		if why == changed {
			e.queued = time.Now().UnixNano()
		}
		q.entries[c] = e
		return
	case known && e.trigger <= why:
		if why == changed { // a repeated request makes the pin the newest of its lane
			e.queued = time.Now().UnixNano()
			q.entries[c] = e
		}
		return
	case known:
		q.waiting[e.trigger]-- // pop skips the CID in its former list
	}
	e.trigger, e.queued = why, time.Now().UnixNano()
	q.entries[c] = e
	q.waiting[why]++
	q.lists[why] = append(q.lists[why], c)
	q.signal()
}

func (q *queue) stopTimer(c cid.Cid) {
	if t, ok := q.timers[c]; ok {
		t.Stop()
		delete(q.timers, c)
	}
}

func (q *queue) signal() { syncs.Notify(q.wake) }

// awaitCapacity waits until fewer than limit CIDs are queued with one trigger.
func (q *queue) awaitCapacity(ctx context.Context, why trigger, limit int) error {
	return awaitFewer(ctx, &q.dequeued, limit, func() int { return q.count(why) })
}

// awaitFewer waits until count returns less than limit. The count falls only with a wake of shrunk.
func awaitFewer(ctx context.Context, shrunk *syncs.Broadcast, limit int, count func() int) error {
	for {
		dequeued := shrunk.Next()
		if count() < limit {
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
	q.timers[c] = time.AfterFunc(d, func() { q.add(c, retried) })
}

// task is a CID that a worker has taken.
type task struct {
	cid     cid.Cid
	trigger trigger
	queued  time.Time
}

// take waits for a CID. The caller must call done with it.
func (q *queue) take(ctx context.Context) (task, error) {
	for {
		if next, ok := q.pop(); ok {
			return next, nil
		}
		select {
		case <-ctx.Done():
			return task{}, ctx.Err()
		case <-q.wake:
		}
	}
}

func (q *queue) pop() (task, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lists := [...]*[]cid.Cid{&q.urgent, &q.lists[changed], &q.lists[scanned], &q.lists[retried]}
	for _, list := range lists {
		for len(*list) > 0 {
			c := (*list)[0]
			*list = (*list)[1:]
			e, ok := q.entries[c]
			if !ok || e.taken || (e.urgent && list != &q.urgent) {
				continue // a stale duplicate; the urgent list's entry is used
			}
			q.entries[c] = queueEntry{trigger: retried, taken: true}
			q.waiting[e.trigger]--
			q.dequeued.Wake()
			if q.waiting != [triggerCount]int{} {
				q.signal() // wake another worker
			}
			return task{c, e.trigger, time.Unix(0, e.queued)}, true
		}
	}
	return task{}, false
}

// claim takes c without queueing it, and returns false if c is queued or has a worker. After a
// success the caller must call done.
func (q *queue) claim(c cid.Cid) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, known := q.entries[c]; known {
		return false
	}
	q.stopTimer(c)
	q.entries[c] = queueEntry{trigger: retried, taken: true}
	return true
}

// done releases c. It is queued again if it was added meanwhile. A request keeps its time, so
// that later requests still count as newer.
func (q *queue) done(c cid.Cid) {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := q.entries[c]
	delete(q.entries, c)
	if e.requeue {
		q.push(c, e.trigger)
	}
	if next, queued := q.entries[c]; queued && e.trigger == changed {
		next.queued = e.queued
		q.entries[c] = next
	}
}

// len counts the queued CIDs.
func (q *queue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiting[changed] + q.waiting[scanned] + q.waiting[retried]
}

// count counts the queued CIDs with one trigger.
func (q *queue) count(why trigger) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiting[why]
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
