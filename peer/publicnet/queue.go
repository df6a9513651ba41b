package publicnet

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// maxJobs bounds the unfinished jobs of a queue. A review finds the pins that did not fit.
	maxJobs = 1 << 17
	// The pause after a batch grows with its jobs. Under load they then accumulate, and share lookups.
	pausePerJob = 100 * time.Millisecond
	maxPause    = 3 * time.Second
)

// job is content that waits for its announcement.
type job struct {
	root  cid.Cid
	scope scope
}

// scope is the part of the content that a job announces.
type scope int

const (
	block       scope = iota // only the root
	tree                     // also its files and folders, but nothing below an announced folder
	resumedTree              // a tree whose announcement was interrupted, so no folder is skipped
	newPin                   // a local pin, which may be another member's to announce
)

// jobQueue is a set of jobs. Any goroutine may use it.
type jobQueue struct {
	added    chan struct{}
	finished syncs.Broadcast
	limit    int // of the unfinished jobs

	mu      sync.Mutex
	jobs    map[job]struct{}
	running int
}

func newJobQueue() *jobQueue {
	return &jobQueue{added: make(chan struct{}, 1), jobs: make(map[job]struct{}), limit: maxJobs}
}

// add queues a job without blocking. A full queue drops it.
func (q *jobQueue) add(j job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.jobs)+q.running < q.limit {
		q.jobs[j] = struct{}{}
		syncs.Notify(q.added)
	}
}

// awaitRoom waits until the queue is less than half full, which leaves room for new content. It
// returns false if that takes longer than patience, or ctx ends.
func (q *jobQueue) awaitRoom(ctx context.Context, patience time.Duration) bool {
	hasRoom := func() bool { return q.len() < q.limit/2 }
	if hasRoom() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for finished := q.finished.Next(); !hasRoom(); finished = q.finished.Next() {
		select {
		case <-finished:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// len returns the number of unfinished jobs.
func (q *jobQueue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.jobs) + q.running
}

// serve passes the jobs to do in batches, some at a time, until ctx ends.
func (q *jobQueue) serve(ctx context.Context, batches int, do func([]job)) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, batches)
	for syncs.Send(ctx, slots, struct{}{}) == nil {
		select {
		case <-q.added:
		case <-ctx.Done():
			return
		}
		batch := q.take()
		running.Go(func() {
			do(batch)
			q.finish(len(batch))
			<-slots
		})
		syncs.Sleep(ctx, min(time.Duration(len(batch))*pausePerJob, maxPause))
	}
}

func (q *jobQueue) take() []job {
	q.mu.Lock()
	defer q.mu.Unlock()
	batch := slices.Collect(maps.Keys(q.jobs))
	q.jobs = make(map[job]struct{})
	q.running += len(batch)
	return batch
}

func (q *jobQueue) finish(jobs int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running -= jobs
	q.finished.Wake()
}
