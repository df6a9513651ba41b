package publicnet

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// maxJobs bounds a queue during a long outage. A review finds the pins that did not fit.
	maxJobs = 1 << 20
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
	added chan struct{}

	mu      sync.Mutex
	jobs    map[job]struct{}
	running int
}

func newJobQueue() *jobQueue {
	return &jobQueue{added: make(chan struct{}, 1), jobs: make(map[job]struct{})}
}

// add queues a job without blocking. A full queue drops it.
func (l *jobQueue) add(j job) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.jobs) < maxJobs {
		l.jobs[j] = struct{}{}
		syncs.Notify(l.added)
	}
}

// len returns the number of unfinished jobs.
func (l *jobQueue) len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.jobs) + l.running
}

// serve passes the jobs to do in batches, some at a time, until ctx ends.
func (l *jobQueue) serve(ctx context.Context, batches int, do func([]job)) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, batches)
	for syncs.Send(ctx, slots, struct{}{}) == nil {
		select {
		case <-l.added:
		case <-ctx.Done():
			return
		}
		batch := l.take()
		running.Go(func() {
			do(batch)
			l.finish(len(batch))
			<-slots
		})
		syncs.Sleep(ctx, min(time.Duration(len(batch))*pausePerJob, maxPause))
	}
}

func (l *jobQueue) take() (batch []job) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for j := range l.jobs {
		batch = append(batch, j)
	}
	l.jobs = make(map[job]struct{})
	l.running += len(batch)
	return batch
}

func (l *jobQueue) finish(jobs int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running -= jobs
}
