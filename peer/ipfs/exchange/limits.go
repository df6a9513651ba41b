package exchange

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/syncs"
)

// The rate and burst limits for bitswap sessions whose blocks no source has. Closing a session
// holds a global lock for a time that grows with the number of open wants. If sessions start faster
// than they end, goroutines pile up without bound.
const (
	sessionRate  = 200
	sessionBurst = 1000
	// laggingRate replaces sessionRate while more than maxLaggingWants wants outlast their searches,
	// as they do on a machine that is short of processor time.
	laggingRate     = 10
	maxLaggingWants = 256
)

func sessionRateFor(wantsWithoutSearch int) rate.Limit {
	if wantsWithoutSearch > maxLaggingWants {
		return laggingRate
	}
	return sessionRate
}

// tokenBucket is a rate limiter that takes tokens back. Any goroutine may use it.
type tokenBucket struct {
	limiter  *rate.Limiter
	head     chan struct{} // has an element while a caller is first in the queue
	refunded chan struct{}
}

func newTokenBucket(perSecond rate.Limit, burst int) *tokenBucket {
	return &tokenBucket{rate.NewLimiter(perSecond, burst), make(chan struct{}, 1),
		make(chan struct{}, 1)}
}

// take waits for a token. It fails only when ctx has ended, and then as any other fetch does.
func (b *tokenBucket) take(ctx context.Context) error {
	if err := syncs.Send(ctx, b.head, struct{}{}); err != nil {
		return err
	}
	defer func() { <-b.head }()
	for !b.limiter.Allow() {
		syncs.Await(ctx, b.refunded, time.Second/sessionRate)
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// charge takes a token at once. If there is none, the callers of take wait longer.
func (b *tokenBucket) charge() { b.limiter.Reserve() }

// refund returns a token.
func (b *tokenBucket) refund() {
	b.limiter.ReserveN(time.Now(), -1)
	syncs.Notify(b.refunded)
}

const (
	// maxWants is the number of open wants above which each session gets only window of them. Kubo
	// queues 1,024 wants of a node and drops the rest, which bitswap repeats only after 30 seconds.
	maxWants = 640
	// wantLease is how long a want counts, so that missing blocks do not keep others waiting.
	wantLease = 5 * time.Second
)

// wantLimiter bounds the wants for single blocks in all sessions. Any goroutine may use it.
type wantLimiter struct {
	slots chan struct{} // with an element for each want, up to maxWants

	mu     sync.Mutex
	excess int // the wants that found no free slot
}

func newWantLimiter() *wantLimiter { return &wantLimiter{slots: make(chan struct{}, maxWants)} }

// acquire waits for a shared slot, or for one of a session's reserved slots.
func (l *wantLimiter) acquire(ctx context.Context,
	reserved chan struct{}) (release func(), err error) {
	free := l.remove
	select {
	case l.slots <- struct{}{}:
	case reserved <- struct{}{}:
		l.add()
		free = func() { <-reserved; l.remove() }
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	lease := time.AfterFunc(wantLease, free)
	return func() {
		if lease.Stop() {
			free()
		}
	}, nil
}

func (l *wantLimiter) add() {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case l.slots <- struct{}{}:
	default:
		l.excess++
	}
}

func (l *wantLimiter) remove() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.excess > 0 {
		l.excess--
	} else {
		<-l.slots
	}
}
