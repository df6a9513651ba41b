package traffic

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// burst is the longest unused time that the pacer makes up for, as after a late timer.
const burst = 200 * time.Millisecond

// pacer hands out the rate piece by piece. Short and long transfers each get half of it while both
// wait. Within each half the clients take turns, and so do the transfers of one client. Raw blocks
// pass their turns on, so that they finish in order; see lane.recipient.
type pacer struct {
	waiting atomic.Int64 // pieces

	mu          sync.Mutex
	rate        float64   // bytes a second; 0: no limit
	next        time.Time // when the next piece may leave
	short, long lane
	lead        int         // bytes by which the short lane is ahead of the long one
	timer       *time.Timer // runs while somebody waits
}

// lane has the waiting pieces of one kind of transfer.
type lane struct {
	turns   list.List // of *queue, the next client first
	clients map[Client]*queue

	sending int64     // the highest rank of a block that has got a piece
	ranked  int64     // counts the blocks
	scratch []*waiter // for recipient
}

// queue has the waiting pieces of one client.
type queue struct {
	client  Client
	turn    *list.Element
	waiters list.List // of *waiter
}

type waiter struct {
	size    int
	block   *block // nil: the piece belongs to no raw block
	granted chan struct{}
	queue   *queue // nil after the grant
	place   *list.Element
}

func (p *pacer) set(rate uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rate != float64(rate) {
		p.rate, p.next = float64(rate), time.Now()
		p.grant()
	}
}

// wait returns when a piece may leave, or with the cause of ctx's end.
func (p *pacer) wait(ctx context.Context, c Client, isLong bool, b *block, size int) error {
	l := &p.short
	if isLong {
		l = &p.long
	}
	p.mu.Lock()
	if p.isEmpty() && p.spend(size) {
		p.mu.Unlock()
		return nil
	}
	w := l.add(c, b, size)
	p.grant()
	p.mu.Unlock()
	p.waiting.Add(1)
	defer p.waiting.Add(-1)
	select {
	case <-w.granted:
		return nil
	case <-ctx.Done():
		p.mu.Lock()
		defer p.mu.Unlock()
		l.remove(w)
		return context.Cause(ctx)
	}
}

// passNow lets a piece leave if it need not wait, and if allowed then returns true.
func (p *pacer) passNow(size int, allowed func() bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isEmpty() && !p.next.After(time.Now()) && allowed() && p.spend(size)
}

func (p *pacer) isEmpty() bool { return p.short.turns.Len()+p.long.turns.Len() == 0 }

// spend uses up the time for a piece, unless it is too early.
func (p *pacer) spend(size int) bool {
	if p.rate == 0 {
		return true
	}
	now := time.Now()
	if p.next.After(now) {
		return false
	}
	if earliest := now.Add(-burst); p.next.Before(earliest) {
		p.next = earliest
	}
	p.next = p.next.Add(time.Duration(float64(size) / p.rate * float64(time.Second)))
	return true
}

// grant releases the pieces that are due, and sets the timer for the next one.
func (p *pacer) grant() {
	for !p.isEmpty() {
		if p.rate > 0 && p.next.After(time.Now()) {
			p.grantLater()
			return
		}
		l, sign := &p.short, 1
		switch {
		case p.short.turns.Len() == 0:
			l, sign = &p.long, 0
		case p.long.turns.Len() == 0:
			sign = 0
		case p.lead > 0:
			l, sign = &p.long, -1
		}
		q := l.turns.Front().Value.(*queue)
		turn := q.waiters.Front()
		w := l.recipient(turn.Value.(*waiter), p.rate)
		p.spend(w.size)
		p.lead += sign * w.size
		if w.block != nil {
			l.sending = max(l.sending, w.block.rank)
		}
		l.turns.MoveToBack(q.turn)
		q.waiters.MoveToBack(turn)
		l.remove(w)
		close(w.granted)
	}
}

func (p *pacer) grantLater() {
	if p.timer != nil {
		p.timer.Reset(time.Until(p.next))
		return
	}
	p.timer = time.AfterFunc(time.Until(p.next), func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.grant()
	})
}

func (l *lane) add(c Client, b *block, size int) *waiter {
	q := l.clients[c]
	if q == nil {
		if l.clients == nil {
			l.clients = make(map[Client]*queue)
		}
		q = &queue{client: c}
		q.turn = l.turns.PushBack(q)
		l.clients[c] = q
	}
	if b != nil && b.rank == 0 {
		l.rank(b, q)
	}
	w := &waiter{size: size, block: b, granted: make(chan struct{}), queue: q}
	w.place = q.waiters.PushBack(w)
	return w
}

func (l *lane) remove(w *waiter) {
	q := w.queue
	if q == nil {
		return
	}
	w.queue = nil
	if q.waiters.Remove(w.place); q.waiters.Len() == 0 {
		l.turns.Remove(q.turn)
		delete(l.clients, q.client)
	}
}
