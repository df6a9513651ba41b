package traffic

import (
	"cmp"
	"slices"
	"time"
)

const (
	blockType = "application/vnd.ipld.raw"
	// blockTimeout is how long kubo waits for a whole block. It drops the bytes of an unfinished one.
	blockTimeout = 30 * time.Second
	// laneShare is the part of the rate that a lane can rely on: its half, less a margin.
	laneShare = 1.0 / 3
)

// block is the state of a response with a raw block. The pacer reads it only while its flow waits.
type block struct {
	deadline time.Time
	left     int64 // bytes
	// rank is the block's place in its lane, in bytes; 0: none yet. number orders equal ranks.
	rank, number int64
}

// expectBlock announces that the transfer is one raw block of a size.
func (f *Flow) expectBlock(size int64) {
	if l := f.meter.active(); l != nil && l.Rate > 0 {
		f.block = &block{deadline: time.Now().Add(blockTimeout), left: size}
	}
}

// isOrdered reports whether a transfer is a block before its deadline. After that it takes turns
// like any other, so a patient client is never starved.
func (b *block) isOrdered(now time.Time) bool { return b != nil && now.Before(b.deadline) }

// neededRate returns the bytes a second with which the block meets its deadline.
func (b *block) neededRate(now time.Time) float64 {
	return float64(b.left) / b.deadline.Sub(now).Seconds()
}

// rank places a new block after the one being sent, and after the others of its client. Clients
// thus take turns by whole blocks.
func (l *lane) rank(b *block, q *queue) {
	last := l.sending
	for e := q.waiters.Front(); e != nil; e = e.Next() {
		if other := e.Value.(*waiter).block; other != nil {
			last = max(last, other.rank)
		}
	}
	l.ranked++
	b.rank, b.number = last+b.left, l.ranked
}

// recipient returns the waiter that gets the turn of w. A block gives its turn to the first waiting
// block that can meet its deadline, or else to the one that needs the lowest rate.
func (l *lane) recipient(w *waiter, rate float64) *waiter {
	if w.block == nil {
		return w
	}
	now := time.Now()
	if !w.block.isOrdered(now) {
		return w
	}
	blocks, share := l.scratch[:0], 0.0
	for _, q := range l.clients {
		for e := q.waiters.Front(); e != nil; e = e.Next() {
			if other := e.Value.(*waiter); other.block.isOrdered(now) {
				blocks = append(blocks, other)
				share += laneShare / float64(len(l.clients)*q.waiters.Len())
			}
		}
	}
	l.scratch = blocks
	assured := share * rate
	return slices.MinFunc(blocks, func(v, w *waiter) int {
		a, b := v.block, w.block
		return cmp.Or(cmp.Compare(max(a.neededRate(now), assured), max(b.neededRate(now), assured)),
			cmp.Compare(a.rank, b.rank), cmp.Compare(a.number, b.number))
	})
}
