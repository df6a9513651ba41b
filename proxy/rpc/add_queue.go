package rpc

import (
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// maxQueuedBytes bounds the blocks that wait in an addQueue. Each counts as minQueuedBytes at
	// least. Half of the bound makes a full batch.
	maxQueuedBytes, minQueuedBytes = 1 << 20, 4 << 10
	// maxQueuedEvents bounds the output that waits for its blocks. A file may have two events.
	maxQueuedEvents = maxQueuedBytes / minQueuedBytes
	// batchDelay is how long output waits for a full batch.
	batchDelay = 2 * time.Millisecond
	// interruptAfter is how long an adder may wait for its client after a batch has failed.
	interruptAfter = 250 * time.Millisecond
)

// addQueue stores the small blocks of one add in batches, while the adder reads the next files. The
// adder's output passes through relay, so a client sees a file only when its blocks are stored. Any
// goroutine may call the methods.
type addQueue struct {
	put  func([]blocks.Block) error
	full chan struct{} // has a token when a full batch is waiting

	flushing sync.Mutex // held while a batch is stored

	mu     sync.Mutex
	queued []blocks.Block
	bytes  int
	err    error // of the first failed batch
}

func newAddQueue(put func([]blocks.Block) error) *addQueue {
	return &addQueue{put: put, full: make(chan struct{}, 1)}
}

// add queues blocks, or stores them if they would fill the queue alone. It may return the error of
// an earlier batch.
func (q *addQueue) add(some ...blocks.Block) error {
	bytes := 0
	for _, b := range some {
		bytes += max(len(b.RawData()), minQueuedBytes)
	}
	if bytes >= maxQueuedBytes {
		return q.put(some)
	}
	q.mu.Lock()
	q.queued = append(q.queued, some...)
	q.bytes += bytes
	bytes, err := q.bytes, q.err
	q.mu.Unlock()
	if bytes >= maxQueuedBytes {
		return q.flush()
	}
	if bytes >= maxQueuedBytes/2 {
		syncs.Notify(q.full)
	}
	return err
}

// flush returns when all earlier blocks are stored. After a failure it keeps failing.
func (q *addQueue) flush() error {
	q.flushing.Lock()
	defer q.flushing.Unlock()
	q.mu.Lock()
	batch, err := q.queued, q.err
	q.queued, q.bytes = nil, 0
	q.mu.Unlock()
	if err != nil || len(batch) == 0 {
		return err
	}
	err = q.put(batch)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.err = err
	return err
}

// relay returns a channel for the adder's output, which it passes on to out. If a batch fails, it
// drops the remaining output, and calls interrupt to end an adder that waits for its client. The
// caller calls end when the adder has returned. end returns the error of a failed batch.
func (q *addQueue) relay(out chan<- any, interrupt func()) (_ chan<- any, end func() error) {
	events, ended := make(chan any, maxQueuedEvents), make(chan struct{})
	result := make(chan error, 1)
	go func() {
		err := q.forward(events, out, ended)
		for open := err != nil; open; {
			select {
			case _, open = <-events:
			case <-time.After(interruptAfter):
				interrupt()
			}
		}
		result <- err
	}()
	return events, func() error {
		close(ended)
		close(events)
		return <-result
	}
}

// forward passes on events until their channel is closed or a batch fails.
func (q *addQueue) forward(events <-chan any, out chan<- any, ended <-chan struct{}) error {
	for first := range events {
		select {
		case <-q.full:
		case <-ended:
		case <-time.After(batchDelay):
		}
		more := len(events) // the blocks of later events may miss this batch
		if err := q.flush(); err != nil {
			return err
		}
		out <- first
		for range more {
			out <- <-events
		}
	}
	return nil
}
