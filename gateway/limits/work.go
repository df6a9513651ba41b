package limits

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"time"

	"github.com/ipfs/boxo/retrieval"
)

// patience is how long a request may make no progress before another one may take its slot. Local
// content is sent much sooner.
const patience = 500 * time.Millisecond

// A request waits for a slot for at most queueTime, and queuePerSlot longer for each slot that its
// client holds, up to maxQueueTime. That is backpressure on clients that retry at once.
const (
	queueTime    = 200 * time.Millisecond
	queuePerSlot = 400 * time.Millisecond
	maxQueueTime = 4 * time.Second
)

// WorkOptions bound concurrent work. 0 means no limit.
type WorkOptions struct {
	Client     func(r *http.Request) netip.Addr // key of a request's client; nil: one for all
	Concurrent int                              // running requests
	// Retrieval bounds the wait for the first byte, and then the time between two writes.
	Retrieval time.Duration
	Duration  time.Duration // time for a whole response
	// Send bounds the time for sending the first bytes.
	Send     time.Duration
	MaxBytes int64 // size of a response's body
	// When Stop ends, requests that wait for content end with 503; nil: never.
	Stop context.Context

	Refused func(Kind) // called for each refusal; nil: no call
}

// Work passes a bounded number of concurrent requests to next, and ends those that take too long.
// It returns 429 if all slots are taken, 503 to a request that had to give way, and 504 if no
// content arrives. It cuts a response that has begun, so that no client considers it complete.
func Work(o WorkOptions, next http.Handler) http.Handler {
	return newWork(o, patience, next)
}

func newWork(o WorkOptions, patience time.Duration, next http.Handler) *work {
	if o.Refused == nil {
		o.Refused = ignoreRefusal
	}
	if o.Stop == nil {
		o.Stop = context.Background()
	}
	if o.Client == nil {
		o.Client = func(*http.Request) netip.Addr { return netip.Addr{} }
	}
	return &work{
		WorkOptions: o,
		slots:       &slots{most: o.Concurrent, patience: patience},
		processors:  newProcessors(),
		next:        next,
		full: &refusal{kind: KindFull, status: http.StatusTooManyRequests, retry: 5 * time.Second,
			reason: "This gateway is busy. Please try again later."},
		yields: &refusal{kind: KindYields, status: http.StatusServiceUnavailable, retry: 10 * time.Second,
			reason: "This gateway is too busy to keep waiting for this content."},
		overdue: &refusal{kind: KindDuration, status: http.StatusGatewayTimeout,
			reason: fmt.Sprintf("The answer took longer than the %s that this gateway allows.", o.Duration)},
		tooLong: &refusal{kind: KindSize, status: http.StatusGone,
			reason: fmt.Sprintf("The answer is longer than the %d bytes that this gateway sends.",
				o.MaxBytes)},
		broken: &refusal{kind: KindBroken, status: http.StatusBadGateway,
			reason: "A part of this content could not be read."},
		stopped: &refusal{kind: KindStopped, status: http.StatusServiceUnavailable, retry: time.Second,
			reason: "This peer is stopping and no longer waits for this content."},
	}
}

type work struct {
	WorkOptions
	slots      *slots
	processors processors
	next       http.Handler

	full, yields, overdue, tooLong, broken, stopped *refusal
}

// ServeHTTP implements http.Handler.
func (k *work) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, state := retrieval.ContextWithState(r.Context())
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	j := &job{end: end, processors: k.processors}
	j.since.Store(time.Now().UnixNano())
	ctx = context.WithValue(ctx, jobKey{}, j)
	if k.Duration > 0 {
		var stop context.CancelFunc
		ctx, stop = context.WithTimeoutCause(ctx, k.Duration, k.overdue)
		defer stop()
	}
	a := &answer{held: held{ResponseWriter: w, sendTimeout: k.Send}, work: k, ctx: ctx, end: end}
	if a.slot = k.place(r, a); a.slot == nil {
		k.Refused(k.full.kind)
		k.full.send(w)
		return
	}
	defer k.slots.give(a.slot)
	defer context.AfterFunc(k.Stop, func() {
		if !a.begun.Load() {
			end(k.stopped)
		}
	})()
	if k.Retrieval > 0 {
		a.timer = time.AfterFunc(k.Retrieval, func() {
			end(&refusal{kind: KindStalled, status: http.StatusGatewayTimeout,
				reason: fmt.Sprintf("Nothing of this content came within %s: %s", k.Retrieval,
					state.Summary())})
		})
		defer a.timer.Stop()
	}
	k.next.ServeHTTP(a, r.WithContext(ctx))
	k.finish(a, w, r)
}

// place takes a slot, and waits for a while if all are taken. The wait is random: requests that are
// refused together would return together, and all others, even for content in memory, would wait
// behind them.
func (k *work) place(r *http.Request, a *answer) *slot {
	client := k.Client(r)
	if mine := k.slots.take(client, a.giveWay, k.yields); mine != nil {
		return mine
	}
	longest := min(queueTime+queuePerSlot*time.Duration(k.slots.heldBy(client)), maxQueueTime)
	select {
	case <-time.After(rand.N(longest)):
	case <-k.Stop.Done():
	case <-a.ctx.Done():
	}
	return k.slots.take(client, a.giveWay, k.yields)
}

// finish sends the rest of a response. If the request was ended here, the client gets the reason.
// If the response has begun, it is cut instead.
func (k *work) finish(a *answer, w http.ResponseWriter, r *http.Request) {
	ended := a.ended()
	if ended == nil && r.Context().Err() == nil && a.lacks(r.Method) {
		ended = k.broken
	}
	if ended == nil {
		_ = a.begin() // an error means that the client has gone
		return
	}
	k.Refused(ended.kind)
	switch {
	case a.begun.Load():
		// Without the flush, a client may assume that the connection was closed before its request.
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler) // makes the server cut the connection or its stream
	default:
		a.renewDeadline()
		ended.send(w)
	}
}

// answer is a response whose handler may be ended. Later output of the handler is dropped.
type answer struct {
	held
	work  *work
	ctx   context.Context
	end   context.CancelCauseFunc
	slot  *slot
	timer *time.Timer // ends the request if nothing comes; nil: never
	size  int64       // bytes of the body so far
}

// giveWay ends the request, even in a Write that waits for the reader.
func (a *answer) giveWay(cause error) {
	a.end(cause)
	if a.sending.Load() {
		// A deadline in the past wakes the writer. Without deadlines the server's own limits apply.
		_ = http.NewResponseController(a.ResponseWriter).SetWriteDeadline(time.Unix(1, 0))
	}
}

// ended returns the reason why the request was ended here, or nil.
func (a *answer) ended() *refusal {
	if a.ctx.Err() == nil {
		return nil
	}
	var why *refusal
	errors.As(context.Cause(a.ctx), &why)
	return why
}

// WriteHeader implements http.ResponseWriter.
func (a *answer) WriteHeader(status int) {
	if a.ended() != nil && !a.begun.Load() {
		return
	}
	a.held.WriteHeader(status)
}

// Write implements http.ResponseWriter. Time that the reader takes does not count as waiting for
// content.
func (a *answer) Write(b []byte) (int, error) {
	if why := a.ended(); why != nil {
		return 0, why
	}
	if most := a.work.MaxBytes; most > 0 && a.size+int64(len(b)) > most {
		a.end(a.work.tooLong)
		return 0, a.work.tooLong
	}
	if a.size == 0 {
		retrieval.StateFromContext(a.ctx).SetPhase(retrieval.PhaseDataRetrieval)
	}
	if a.timer != nil {
		a.timer.Stop()
		defer a.timer.Reset(a.work.Retrieval)
	}
	n, err := a.held.Write(b)
	a.size += int64(n)
	a.slot.touch()
	return n, err
}

// Flush implements http.Flusher.
func (a *answer) Flush() {
	if a.ended() == nil {
		// The next Write reports a client that has gone.
		_ = errors.Join(a.begin(), http.NewResponseController(a.ResponseWriter).Flush())
	}
}

// Unwrap lets http.ResponseController reach the connection.
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// Cut ends the request of ctx. If its response has not begun, the client gets the status. Otherwise
// the response is cut, so that no client considers it complete.
func Cut(ctx context.Context, status int, why error) {
	kind := KindBroken
	if status == http.StatusGone {
		kind = KindSize
	}
	if j, ok := ctx.Value(jobKey{}).(*job); ok {
		j.end(&refusal{kind: kind, status: status, reason: why.Error()})
	}
}
