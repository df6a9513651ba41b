package limits

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/ipfs/boxo/retrieval"
	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/syncs"
)

// stallTimeout is how long a request may make no progress before another one may take its slot.
// Local content is sent much sooner.
const stallTimeout = 500 * time.Millisecond

// A request waits for a slot for at most queueTime, and queuePerSlot longer for each slot that its
// client holds, up to maxQueueTime. That is backpressure on clients that retry immediately.
const (
	queueTime    = 200 * time.Millisecond
	queuePerSlot = 400 * time.Millisecond
	maxQueueTime = 4 * time.Second
)

// Concurrency passes a bounded number of concurrent requests to next, and cancels those that take
// too long. It returns 429 if all slots are taken, 503 to a preempted request, and 504
// if no content arrives. It aborts a response that has begun, so that no client considers it
// complete.
func (o *Options) Concurrency(next http.Handler) http.Handler {
	return newLimiter(o, stallTimeout, next)
}

func newLimiter(o *Options, stallTimeout time.Duration, next http.Handler) *limiter {
	return &limiter{
		Options: o,
		slots:   &slots{capacity: o.MaxConcurrentRequests, stallTimeout: stallTimeout},
		cpu:     newCPULimiter(),
		next:    next,
		full: &refusal{kind: KindFull, status: http.StatusTooManyRequests, retry: 5 * time.Second,
			reason: "This gateway is busy. Please try again later."},
		preempted: &refusal{kind: KindPreempted, status: http.StatusServiceUnavailable,
			retry: 10 * time.Second, reason: "This gateway is too busy to keep waiting for this content."},
		overdue: &refusal{kind: KindDuration, status: http.StatusGatewayTimeout,
			reason: fmt.Sprintf("The answer took longer than the %s that this gateway allows.",
				o.MaxRequestDuration)},
		tooLong: &refusal{kind: KindSize, status: http.StatusGone,
			reason: fmt.Sprintf("The answer is longer than the %d bytes that this gateway sends.",
				o.MaxResponseSize)},
		broken: &refusal{kind: KindBroken, status: http.StatusBadGateway,
			reason: "A part of this content could not be read."},
		stopped: stoppedRefusal(),
	}
}

type limiter struct {
	*Options
	slots *slots
	cpu   *rate.Limiter // see newCPULimiter
	next  http.Handler

	full, preempted, overdue, tooLong, broken, stopped *refusal
}

// ServeHTTP implements http.Handler.
func (l *limiter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, state := retrieval.ContextWithState(r.Context())
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	if l.MaxRequestDuration > 0 {
		var stop context.CancelFunc
		ctx, stop = context.WithTimeoutCause(ctx, l.MaxRequestDuration, l.overdue)
		defer stop()
	}
	j := &job{ResponseWriter: w, limiter: l, ctx: ctx, cancel: end,
		yielder: yielder{cpu: l.cpu}}
	j.since.Store(time.Now().UnixNano())
	j.slot = l.takeSlot(r, j)
	if j.slot == nil {
		l.refuse(w, l.full)
		return
	}
	defer l.slots.release(j.slot)
	if m, ok := unwrapTo[*meteredWriter](w); ok {
		m.job = j
		defer func() { m.job = nil }()
	}
	defer context.AfterFunc(l.Stop, func() {
		if !j.begun.Load() {
			end(l.stopped)
		}
	})()
	if l.RetrievalTimeout > 0 {
		j.timer = time.AfterFunc(l.RetrievalTimeout, func() {
			end(&refusal{kind: KindStalled, status: http.StatusGatewayTimeout,
				reason: fmt.Sprintf("Nothing of this content came within %s: %s", l.RetrievalTimeout,
					state.Summary())})
		})
		defer j.timer.Stop()
	}
	l.next.ServeHTTP(j, r.WithContext(context.WithValue(ctx, jobKey{}, j)))
	l.finish(j, r)
}

// takeSlot waits for a while if all slots are taken. The wait is random: requests that are refused
// together would return together, and all others, even for content in memory, would wait behind
// them.
func (l *limiter) takeSlot(r *http.Request, j *job) *slot {
	client, _ := l.Client(r)
	if mine := l.slots.take(client, j.preempt, l.preempted); mine != nil {
		return mine
	}
	longest := min(queueTime+queuePerSlot*time.Duration(l.slots.heldBy(client)), maxQueueTime)
	syncs.Await(j.ctx, l.Stop.Done(), rand.N(longest))
	return l.slots.take(client, j.preempt, l.preempted)
}

// finish sends the rest of a response. If this package cancelled the request, the client gets the
// reason. If the response has begun, it is aborted instead.
func (l *limiter) finish(j *job, r *http.Request) {
	why := j.cancelCause()
	if why == nil && r.Context().Err() == nil && j.isIncomplete(r.Method) {
		why = l.broken
	}
	switch {
	case why == nil:
		_ = j.begin() // an error means that the client has gone
	case j.begun.Load():
		l.OnRefusal(why.kind)
		// Without the flush, a client may assume that the connection was closed before its request.
		_ = http.NewResponseController(j.ResponseWriter).Flush()
		panic(http.ErrAbortHandler) // makes the server abort the connection or its stream
	default:
		j.renewDeadline()
		l.refuse(j.ResponseWriter, why)
	}
}
