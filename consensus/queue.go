package consensus

import (
	"container/list"
	"context"
	"fmt"
	"sync"

	"github.com/underlay/underlay/internal/syncs"
)

// call is one Commit in progress.
type call struct {
	ctx   context.Context // the caller's context, which identifies the request
	count int             // number of operations
	body  []byte          // the encoded operations
	done  chan callResult

	// elem is the call's place in the queue, or nil once it has left. The queue's mutex guards it.
	elem *list.Element
}

type callResult struct {
	commit Commit
	err    error
}

func newCall(of context.Context, count int, body []byte) *call {
	return &call{ctx: of, count: count, body: body, done: make(chan callResult, 1)}
}

// queue holds the calls that are not in an entry yet, bounded by operations and bytes.
type queue struct {
	maxOps   int
	maxBytes int
	wake     chan struct{} // signalled while calls are waiting
	closing  chan struct{}

	mu     sync.Mutex
	calls  list.List
	ops    int
	bytes  int
	closed bool
}

func newQueue(maxOps, maxBytes int) *queue {
	return &queue{
		maxOps: maxOps, maxBytes: maxBytes,
		wake: make(chan struct{}, 1), closing: make(chan struct{}),
	}
}

// push appends a call, or fails with ErrOverloaded or ErrClosed.
func (q *queue) push(c *call) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return ErrClosed
	}
	// An empty queue accepts any call. Otherwise a call larger than the limit could never be queued.
	if q.ops > 0 && (q.ops+c.count > q.maxOps || q.bytes+len(c.body) > q.maxBytes) {
		return fmt.Errorf("%w: %d operations", ErrOverloaded, q.ops)
	}
	c.elem = q.calls.PushBack(c)
	q.ops += c.count
	q.bytes += len(c.body)
	q.signal()
	return nil
}

// withdraw removes a queued call. It returns false if the call is already in a proposed entry.
func (q *queue) withdraw(c *call) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if c.elem == nil {
		return false
	}
	q.remove(c)
	return true
}

func (q *queue) remove(c *call) {
	q.calls.Remove(c.elem)
	c.elem = nil
	q.ops -= c.count
	q.bytes -= len(c.body)
}

// take removes calls from the front, as many as fit the limits, but at least one if any is waiting.
func (q *queue) take(maxOps, maxBytes int) (calls []*call, ops int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	size := 0
	for q.calls.Len() > 0 {
		c := q.calls.Front().Value.(*call)
		if ops > 0 && (ops+c.count > maxOps || size+len(c.body) > maxBytes) {
			break
		}
		q.remove(c)
		calls = append(calls, c)
		ops += c.count
		size += len(c.body)
	}
	if q.calls.Len() > 0 {
		q.signal()
	}
	return calls, ops
}

// size returns the number of waiting operations and their bytes.
func (q *queue) size() (ops, bytes int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.ops, q.bytes
}

func (q *queue) signal() { syncs.Notify(q.wake) }

// close refuses later calls and fails the waiting ones.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return
	}
	q.closed = true
	close(q.closing)
	for q.calls.Len() > 0 {
		c := q.calls.Front().Value.(*call)
		q.remove(c)
		c.done <- callResult{err: ErrClosed}
	}
}
