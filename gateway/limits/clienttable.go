package limits

import (
	"container/list"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// maxIdleClients is how many idle clients are tracked. Others get a new rate limiter.
	maxIdleClients = 1 << 16
	// maxClientWait bounds a request's wait in its client's queue. A browser sends up to 256 requests
	// at once, which take 13 s at a rate of 20.
	maxClientWait = 15 * time.Second
	// maxWaitingRequests bounds the queues of all clients together. It has room for the galleries of
	// 15 browsers at once.
	maxWaitingRequests = 4096
)

// clientTable counts requests by client. Requests beyond a client's limits wait in its queue.
type clientTable struct {
	rate       rate.Limit // requests a second; 0: no limit
	burst      int
	maxRunning int // running requests; 0: no limit
	maxIdle    int // how many idle clients are tracked

	tooFast, tooMany *refusal

	mu         sync.Mutex
	known      map[netip.Addr]*clientState
	idle       list.List // clients without a request, the longest idle first
	freePlaces int       // in the queues of all clients
}

// clientState has the rate limiter and the requests of one client.
type clientState struct {
	key     netip.Addr
	bucket  *rate.Limiter
	running int
	queue   list.List     // has a chan struct{} for each waiting request, which wakes it
	idle    *list.Element // nil while a request is running or waiting
}

func newClientTable(perSecond float64, burst, limit int) *clientTable {
	t := &clientTable{rate: rate.Limit(perSecond), burst: burst, maxRunning: limit,
		maxIdle: maxIdleClients, freePlaces: maxWaitingRequests, known: make(map[netip.Addr]*clientState),
		tooMany: &refusal{kind: KindClient, status: http.StatusTooManyRequests, retry: time.Second,
			reason: fmt.Sprintf("Your address has %d requests in progress, the most that this gateway "+
				"answers at once.", limit)}}
	t.tooFast = &refusal{kind: KindRate, status: http.StatusTooManyRequests,
		retry: max(time.Second, t.timeFor(1)),
		reason: fmt.Sprintf("Your address sends more than the %g requests a second that this gateway "+
			"answers.", perSecond)}
	return t
}

// enter starts a request, queues it, or refuses it. If place is not nil, the request is queued, and
// the caller must call await. The caller must call leave for each request that has started.
func (t *clientTable) enter(key netip.Addr, now time.Time,
	mayWait bool) (_ *clientState, place *list.Element, _ *refusal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := t.known[key]
	if v == nil {
		v = &clientState{key: key, bucket: rate.NewLimiter(t.rate, t.burst)}
		t.known[key] = v
		t.advance(v)
	}
	ahead := v.queue.Len()
	switch delay := t.timeFor(float64(ahead+1) - v.bucket.TokensAt(now)); {
	case ahead == 0 && delay == 0 && !t.isFull(v):
		t.start(v, now)
	// No queue grows beyond the number of free places, so a flood leaves some to the other clients.
	case mayWait && delay < maxClientWait && ahead < t.freePlaces:
		t.freePlaces--
		place = v.queue.PushBack(make(chan struct{}, 1))
	default:
		return nil, nil, t.refusalOf(v)
	}
	if v.idle != nil {
		t.idle.Remove(v.idle)
		v.idle = nil
	}
	return v, place, nil
}

// await starts a queued request in its turn. It returns a refusal instead after maxClientWait, or
// when ctx or stop ends. A request that has not started costs its client nothing.
func (t *clientTable) await(ctx, stop context.Context, v *clientState,
	place *list.Element) *refusal {
	ctx, cancel := context.WithTimeout(ctx, maxClientWait)
	defer cancel()
	wake := place.Value.(chan struct{})
	for ctx.Err() == nil && stop.Err() == nil {
		started, refilled := t.startInTurn(v, place)
		if started {
			return nil
		}
		select {
		case <-wake:
		case <-refilled:
		case <-ctx.Done():
		case <-stop.Done():
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dequeue(v, place)
	if stop.Err() != nil {
		return stoppedRefusal()
	}
	return t.refusalOf(v)
}

// startInTurn starts a queued request if it is the first, and its client is within the limits. If
// only the rate prevents that, refilled says when to try again.
func (t *clientTable) startInTurn(v *clientState,
	place *list.Element) (started bool, refilled <-chan time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if v.queue.Front() != place || t.isFull(v) {
		return false, nil
	}
	now := time.Now()
	if delay := t.timeFor(1 - v.bucket.TokensAt(now)); delay > 0 {
		return false, time.After(delay)
	}
	t.start(v, now)
	t.dequeue(v, place)
	return true, nil
}

// leave counts the end of a request.
func (t *clientTable) leave(v *clientState) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v.running--
	t.advance(v)
}

// timeFor returns the time in which a client gains so many tokens.
func (t *clientTable) timeFor(tokens float64) time.Duration {
	if t.rate <= 0 || tokens <= 0 {
		return 0
	}
	return time.Duration(tokens / float64(t.rate) * float64(time.Second))
}

// The methods below need the lock.

func (t *clientTable) isFull(v *clientState) bool {
	return t.maxRunning > 0 && v.running >= t.maxRunning
}

func (t *clientTable) refusalOf(v *clientState) *refusal {
	if t.isFull(v) || t.rate <= 0 {
		return t.tooMany
	}
	return t.tooFast
}

func (t *clientTable) start(v *clientState, now time.Time) {
	if t.rate > 0 {
		v.bucket.ReserveN(now, 1)
	}
	v.running++
}

func (t *clientTable) dequeue(v *clientState, place *list.Element) {
	v.queue.Remove(place)
	t.freePlaces++
	t.advance(v)
}

// advance wakes a client's first waiting request. A client without any request becomes idle, and
// may displace the one that has been idle for the longest time.
func (t *clientTable) advance(v *clientState) {
	if first := v.queue.Front(); first != nil {
		syncs.Notify(first.Value.(chan struct{}))
	} else if v.running == 0 {
		v.idle = t.idle.PushBack(v)
	}
	if t.idle.Len() > t.maxIdle {
		delete(t.known, t.idle.Remove(t.idle.Front()).(*clientState).key)
	}
}
