package limits

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/underlay/underlay/internal/traffic"
)

// meteredWriter is a response that waits for the peer's rate. That wait is not its reader's fault,
// so it suspends the limits of Clients and Concurrency on stalled readers.
type meteredWriter struct {
	traffic.Response
	job   *job // nil: the request holds no slot
	timed bool // the wait has stopped the job's timer
}

// ServeMetered passes a request to next, and its response through a flow. It belongs between
// Clients and Concurrency. It aborts the response if the allowance is spent.
func (o *Options) ServeMetered(next http.Handler, w http.ResponseWriter, r *http.Request,
	flow traffic.Flow) {
	m := &meteredWriter{Response: traffic.Response{ResponseWriter: w, Flow: flow, Request: r}}
	m.Waiter = m
	defer m.End()
	next.ServeHTTP(m, r)
	if m.Refused() || errors.Is(m.Err(), traffic.ErrSpent) {
		o.OnRefusal(KindTraffic)
	}
	m.Finish()
}

// BeginWait implements traffic.Waiter. It removes the write deadline, because HTTP/2 resets a
// stream at its deadline even if nothing is being written.
func (m *meteredWriter) BeginWait() context.Context {
	_ = http.NewResponseController(m.ResponseWriter).SetWriteDeadline(time.Time{}) // if it has any
	if m.job == nil {
		return m.Request.Context()
	}
	m.job.slot.metered.Store(true)
	m.timed = m.job.timer != nil && m.job.timer.Stop() // it runs while held-back bytes are sent
	return m.job.ctx
}

// EndWait implements traffic.Waiter.
func (m *meteredWriter) EndWait() {
	if m.job != nil {
		m.job.slot.touch()
		m.job.slot.metered.Store(false)
		if m.timed {
			m.job.timer.Reset(m.job.limiter.RetrievalTimeout)
		}
	}
	if p, ok := unwrapTo[*pacedWriter](m.ResponseWriter); ok {
		p.until = time.Time{}
		p.deadline(time.Now().Add(p.credit + p.timeFor(maxUnpaced)))
	}
}

// unwrapTo returns the first writer of a type among w and the writers that it wraps.
func unwrapTo[W http.ResponseWriter](w http.ResponseWriter) (found W, ok bool) {
	for {
		if found, ok = w.(W); ok {
			return found, true
		}
		wrapper, wraps := w.(interface{ Unwrap() http.ResponseWriter })
		if !wraps {
			return found, false
		}
		w = wrapper.Unwrap()
	}
}
