package upload

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// lagsPerWait divides the time for which uploads wait into the lag at which one is evicted.
	lagsPerWait = 3
	// checksPerWait is how often a waiting upload looks for slow ones.
	checksPerWait = 30
)

// pool is memory that uploads get in the order of their arrival. Its mutex is locked before that of
// a Share.
type pool struct {
	size int64
	wait time.Duration

	mu      sync.Mutex
	used    int64
	holders map[*Share]int64
	queue   []waiter
	checked time.Time // when evictSlow last ran
}

type waiter struct {
	share   *Share
	bytes   int64
	granted chan struct{}
}

// take waits for memory, and reports whether the share has got it. An upload that needs more than
// the whole pool runs alone.
func (p *pool) take(ctx context.Context, s *Share, bytes int64) bool {
	w := waiter{share: s, bytes: min(bytes, p.size)}
	p.mu.Lock()
	if len(p.queue) == 0 && p.grant(w) {
		p.mu.Unlock()
		return true
	}
	w.granted = make(chan struct{})
	p.queue = append(p.queue, w)
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, p.wait)
	defer cancel()
	for {
		p.evictSlow()
		select {
		case <-w.granted:
			return true
		case <-ctx.Done():
			return !p.leave(w)
		case <-time.After(p.wait / checksPerWait):
		}
	}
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

// leave removes a waiter from the queue. It returns false if the waiter has got its memory.
func (p *pool) leave(w waiter) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.queue, w)
	if i >= 0 {
		p.queue = slices.Delete(p.queue, i, i+1)
		p.advance()
	}
	return i >= 0
}

// release frees the memory of a share, if it has any. The memory of an evicted share goes to the
// latest arrival, who would otherwise wait while each earlier stalled client takes its turn.
func (p *pool) release(s *Share) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used -= p.holders[s]
	delete(p.holders, s)
	if last := len(p.queue) - 1; last > 0 && s.Err() == errEvicted {
		latest := p.queue[last]
		p.queue = slices.Insert(p.queue[:last], 0, latest)
	}
	p.advance()
}

// evictSlow evicts as many slow uploads as the queue needs.
func (p *pool) evictSlow() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.checked) < p.wait/checksPerWait {
		return
	}
	p.checked = time.Now()
	missing := p.used - p.size
	for _, w := range p.queue {
		missing += w.bytes
	}
	for s, bytes := range p.holders {
		if missing > 0 && s.evict(p.wait/lagsPerWait) {
			missing -= bytes
		}
	}
}
