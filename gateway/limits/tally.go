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

// remembered is how many idle clients are tracked. Others start afresh.
const remembered = 1 << 16

// longestTurn bounds the wait of a request for its turn. Kubo waits 10 s for a response.
const longestTurn = 5 * time.Second

// tally counts requests by client.
type tally struct {
	rate  rate.Limit // requests a second; 0: no limit
	burst int
	most  int // running requests; 0: no limit
	keep  int // how many idle clients are tracked

	mu    sync.Mutex
	known map[netip.Addr]*visitor
	idle  list.List // visitors without a running request, the longest idle first
}

// visitor is a known client.
type visitor struct {
	key     netip.Addr
	bucket  *rate.Limiter
	running int
	idle    *list.Element // nil while a request is running
}

func newTally(perSecond float64, burst, most int) *tally {
	return &tally{rate: rate.Limit(perSecond), burst: burst, most: most, keep: remembered,
		known: make(map[netip.Addr]*visitor)}
}

// enter counts the start of a request. Unless the request is refused, the caller must delay it by
// wait, and call leave. Only a patient request gets a delay.
func (t *tally) enter(key netip.Addr, now time.Time,
	patient bool) (_ *visitor, wait time.Duration, _ *refusal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := t.known[key]
	if v == nil {
		v = &visitor{key: key, bucket: rate.NewLimiter(t.rate, t.burst)}
		t.known[key] = v
		v.idle = t.idle.PushBack(v)
	}
	if t.most > 0 && v.running >= t.most {
		return nil, 0, &refusal{kind: KindClient, status: http.StatusTooManyRequests, retry: time.Second,
			reason: fmt.Sprintf("Your address has %d requests in progress, the most that this gateway "+
				"answers at once.", v.running)}
	}
	if t.rate > 0 {
		wait = time.Duration(max(0, 1-v.bucket.TokensAt(now)) / float64(t.rate) * float64(time.Second))
	}
	if wait > longestTurn || wait > 0 && !patient {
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
func (t *tally) leave(v *visitor) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v.running--
	if v.running == 0 {
		v.idle = t.idle.PushBack(v)
		t.trim()
	}
}

// trim removes the clients that have been idle for the longest time.
func (t *tally) trim() {
	for t.idle.Len() > t.keep {
		oldest := t.idle.Front()
		delete(t.known, t.idle.Remove(oldest).(*visitor).key)
	}
}
