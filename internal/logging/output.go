package logging

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// writeTimeout is how long a write waits for the destination.
	writeTimeout = 20 * time.Millisecond
	// waitPause is how long no write waits after one has timed out.
	waitPause = time.Second
	// maxQueuedBytes bounds the lines that wait for the destination.
	maxQueuedBytes = 1 << 20

	// FatalTimeout is how long a process that must exit at once waits for its last lines.
	FatalTimeout = time.Second
	// ExitTimeout is how long any other process waits for them.
	ExitTimeout = 5 * time.Second
)

// Output passes lines to a destination that may block, such as a pipe without a reader. A working
// destination has each line when Write returns, so a crash loses none. Otherwise the lines are
// queued, and the oldest ones are dropped. Any goroutine may use it.
//
// Its goroutine runs only while lines are queued, and Flush waits for it.
type Output struct {
	to      io.Writer
	dropped atomic.Uint64

	mu          sync.Mutex
	queue       lineQueue
	drained     chan struct{} // closed when the goroutine ends; nil while none runs
	noWaitUntil time.Time
	reported    uint64             // the part of dropped that onDropped has been called for
	onDropped   func(lines uint64) // may be nil
}

// NewOutput returns an Output for a destination.
func NewOutput(to io.Writer) *Output { return &Output{to: to} }

// Write implements io.Writer for whole lines. It never fails.
func (o *Output) Write(line []byte) (int, error) {
	if o.enqueue(line) && !o.Flush(writeTimeout) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.noWaitUntil = time.Now().Add(waitPause)
	}
	return len(line), nil
}

// enqueue reports whether the caller should wait for its line.
func (o *Output) enqueue(line []byte) (wait bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.dropped.Add(o.queue.push(line, maxQueuedBytes))
	if o.drained != nil {
		return false
	}
	o.drained = make(chan struct{})
	go o.drain()
	return time.Now().After(o.noWaitUntil)
}

func (o *Output) drain() {
	for o.writeNext() {
	}
}

// writeNext writes the oldest line, or else reports the dropped ones. It returns false if there is
// nothing to do.
func (o *Output) writeNext() bool {
	o.mu.Lock()
	unreported, report := o.dropped.Load()-o.reported, o.onDropped
	switch {
	case len(o.queue.lines) > 0:
		line := o.queue.pop()
		o.mu.Unlock()
		_, _ = o.to.Write(line) // there is no other place to report a failure
	case unreported > 0 && report != nil:
		o.reported += unreported
		o.mu.Unlock()
		report(unreported)
	default:
		close(o.drained)
		o.drained = nil
		o.mu.Unlock()
		return false
	}
	return true
}

// Flush waits until all lines are written, and returns false if the timeout passes first. A nil
// Output has no lines.
func (o *Output) Flush(timeout time.Duration) bool {
	if o == nil {
		return true
	}
	o.mu.Lock()
	drained := o.drained
	o.mu.Unlock()
	if drained == nil {
		return true
	}
	return syncs.Await(context.Background(), drained, timeout)
}

// reportDropsTo makes the Output log the number of dropped lines whenever it has caught up.
func (o *Output) reportDropsTo(log *slog.Logger) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.onDropped = func(lines uint64) {
		log.Error("dropped log lines, because their reader did not keep up", "lines", lines)
	}
}

// lineQueue has the latest lines of a stream.
type lineQueue struct {
	lines [][]byte // the oldest first
	size  int
}

// push adds a copy of line, and drops earlier lines until the queue fits into maxBytes.
func (q *lineQueue) push(line []byte, maxBytes int) (dropped uint64) {
	for ; len(q.lines) > 0 && q.size+len(line) > maxBytes; dropped++ {
		q.pop()
	}
	q.lines = append(q.lines, bytes.Clone(line))
	q.size += len(line)
	return dropped
}

func (q *lineQueue) pop() []byte {
	line := q.lines[0]
	q.lines[0] = nil
	q.lines = q.lines[1:]
	q.size -= len(line)
	return line
}
