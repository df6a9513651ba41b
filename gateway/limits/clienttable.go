package limits

import (
	"container/list"
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// maxIdleClients is how many idle clients are tracked. Others get a new rate limiter.
const maxIdleClients = 1 << 16

// maxRateDelay bounds a request's wait for the rate limiter. Kubo waits 10 s for a response.
const maxRateDelay = 5 * time.Second

// clientTable counts requests by client.
type clientTable struct {
	rate       rate.Limit // requests a second; 0: no limit
	burst      int
	maxRunning int // running requests; 0: no limit
	maxIdle    int // how many idle clients are tracked

	mu    sync.Mutex
	known map[netip.Addr]*clientState
	idle  list.List // clients without a running request, the longest idle first
}

// clientState has the rate limiter and the running requests of one client.
type clientState struct {
	key     netip.Addr
	bucket  *rate.Limiter
	running int
	idle    *list.Element // nil while a request is running
}

func newClientTable(perSecond float64, burst, limit int) *clientTable {
	return &clientTable{rate: rate.Limit(perSecond), burst: burst, maxRunning: limit,
		maxIdle: maxIdleClients, known: make(map[netip.Addr]*clientState)}
}

// enter counts the start of a request. Unless the request is refused, the caller must delay it by
// wait, and call leave. The delay is 0 unless mayWait is set.
func (t *clientTable) enter(key netip.Addr, now time.Time,
	mayWait bool) (_ *clientState, wait time.Duration, _ *refusal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := t.known[key]
	if v == nil {
		v = &clientState{key: key, bucket: rate.NewLimiter(t.rate, t.burst)}
		t.known[key] = v
		v.idle = t.idle.PushBack(v)
	}
	if t.maxRunning > 0 && v.running >= t.maxRunning {
		return nil, 0, &refusal{kind: KindClient, status: http.StatusTooManyRequests, retry: time.Second,
			reason: fmt.Sprintf("Your address has %d requests in progress, the most that this gateway "+
				"answers at once.", v.running)}
	}
	if t.rate > 0 {
		wait = time.Duration(max(0, 1-v.bucket.TokensAt(now)) / float64(t.rate) * float64(time.Second))
	}
	if wait > maxRateDelay || wait > 0 && !mayWait {
		t.trim()
		return nil, 0, &refusal{kind: KindRate, status: http.StatusTooManyRequests,
			retry: max(time.Second, time.Duration(float64(time.Second)/float64(t.rate))),
			reason: fmt.Sprintf("Your address sends more than the %g requests a second that this gateway "+
				"answers.", float64(t.rate))}
	}
	if t.rate > 0 {
		v.bucket.ReserveN(now, 1)
	}
	v.running++
	if v.idle != nil {
		t.idle.Remove(v.idle)
		v.idle = nil
	}
	return v, wait, nil
}

// leave counts the end of a request.
func (t *clientTable) leave(v *clientState) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v.running--
	if v.running == 0 {
		v.idle = t.idle.PushBack(v)
		t.trim()
	}
}

// trim removes the clients that have been idle for the longest time.
func (t *clientTable) trim() {
	for t.idle.Len() > t.maxIdle {
		oldest := t.idle.Front()
		delete(t.known, t.idle.Remove(oldest).(*clientState).key)
	}
}
