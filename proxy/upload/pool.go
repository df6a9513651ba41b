package upload

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// maxWaiting bounds the queue of a pool.
const maxWaiting = 1024

// pool is memory that uploads get in the order of their arrival. Its mutex is locked before that of
// a Share.
type pool struct {
	size int64

	mu      sync.Mutex
	used    int64
	holders map[*Share]int64
	queue   []waiter
	checked time.Time // when evictPaused last ran
}

type waiter struct {
	share   *Share
	bytes   int64
	granted chan struct{}
}

// tryTake gives a share memory if that is free, and nobody waits. An upload that needs more than
// the whole pool runs alone.
func (p *pool) tryTake(s *Share, bytes int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue) == 0 && p.grant(waiter{share: s, bytes: min(bytes, p.size)})
}

// enqueue returns a channel that is closed when the share has its memory, or nil if the queue is
// full. The caller must release the share in the end.
func (p *pool) enqueue(s *Share, bytes int64) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) >= maxWaiting {
		return nil
	}
	granted := make(chan struct{})
	p.queue = append(p.queue, waiter{s, min(bytes, p.size), granted})
	p.advance()
	return granted
}

// grant gives memory to a waiter if enough is free. The caller holds mu.
func (p *pool) grant(w waiter) bool {
	if p.used+w.bytes > p.size {
		return false
	}
	if p.holders == nil {
		p.holders = make(map[*Share]int64)
	}
	p.used += w.bytes
	p.holders[w.share] = w.bytes
	if w.granted != nil {
		close(w.granted)
	}
	return true
}

// advance serves the queue from its head. The caller holds mu.
func (p *pool) advance() {
	for len(p.queue) > 0 && p.grant(p.queue[0]) {
		p.queue = slices.Delete(p.queue, 0, 1)
	}
}

// release frees the memory of a share, or its place in the queue. The memory of an evicted share
// goes to the newest waiter. Otherwise each earlier stalled client would take its turn first.
func (p *pool) release(s *Share) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = slices.DeleteFunc(p.queue, func(w waiter) bool { return w.share == s })
	bytes, held := p.holders[s]
	p.used -= bytes
	delete(p.holders, s)
	if last := len(p.queue) - 1; held && last > 0 && s.Err() == errEvicted {
		latest := p.queue[last]
		p.queue = slices.Insert(p.queue[:last], 0, latest)
	}
	p.advance()
}

func (p *pool) shares() []*Share {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.holders))
}

func (p *pool) hasSlowHolder() bool {
	return slices.ContainsFunc(p.shares(), func(s *Share) bool { return s.lag() > slowLag })
}

func (p *pool) hasWaiters() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue) > 0
}

// evictPaused evicts uploads that have paused for freePause, until the queue has enough memory.
func (p *pool) evictPaused(freePause time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.checked) < freePause/checksPerPause {
		return
	}
	p.checked = time.Now()
	missing := p.used - p.size
	for _, w := range p.queue {
		missing += w.bytes
	}
	for s, bytes := range p.holders {
		if missing > 0 && s.evict(freePause, errEvicted) {
			missing -= bytes
		}
	}
}
