package limits

import (
	"context"
	"errors"
	"math"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/retrieval"

	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/httperr"
)

// maxBuffered bounds the part of a body that is held back. It is more than the server buffers, so a
// response aborted later has already sent its status line. Load balancers consider a peer broken if
// it closes a connection without one.
const maxBuffered = 8 << 10

// job is the response to a request that holds a slot. It holds back its header and the first bytes
// of its body, so that a refusal can replace them. Output after cancellation is dropped.
type job struct {
	http.ResponseWriter
	limiter *limiter
	ctx     context.Context
	cancel  context.CancelCauseFunc
	slot    *slot
	timer   *time.Timer // cancels the request if no content arrives; nil: never

	status  int    // 0: none was set
	buffer  []byte // the part of the body that is held back
	size    int64  // bytes of the body so far
	begun   atomic.Bool
	sending atomic.Bool // a Write is blocked on the reader

	yielder
}

type jobKey struct{}

// Abort cancels the request of ctx. If its response has not begun, the client gets the status.
// Otherwise the response is aborted, so that no client considers it complete. Denied content gets
// the status of its rule, and a held block that cannot be read now gets 503.
func Abort(ctx context.Context, status int, why error) {
	kind := KindBroken
	if denied, ok := errors.AsType[*policy.Denied](why); ok {
		status = denied.Status
	} else if status == http.StatusGone {
		kind = KindSize
	} else if httperr.Status(why) == http.StatusServiceUnavailable {
		status = http.StatusServiceUnavailable
	}
	if j, ok := ctx.Value(jobKey{}).(*job); ok {
		j.cancel(&refusal{kind: kind, status: status, reason: why.Error()})
	}
}

// Pause marks a short wait that the gateway chooses. Until resume is called, the request of ctx
// neither times out waiting for content nor is preempted.
func Pause(ctx context.Context) (resume func()) {
	j, ok := ctx.Value(jobKey{}).(*job)
	if !ok {
		return func() {}
	}
	j.slot.progress.Store(math.MaxInt64)
	timed := j.timer != nil && j.timer.Stop()
	return func() {
		j.slot.touch()
		if timed {
			j.timer.Reset(j.limiter.RetrievalTimeout)
		}
	}
}

// preempt cancels the request, even during a Write that is blocked on the reader.
func (j *job) preempt(cause error) {
	j.cancel(cause)
	if j.sending.Load() {
		// A deadline in the past wakes the writer. Without deadlines the server's own limits apply.
		_ = http.NewResponseController(j.ResponseWriter).SetWriteDeadline(time.Unix(1, 0))
	}
}

// cancelCause returns why this package cancelled the request, or nil.
func (j *job) cancelCause() *refusal {
	if j.ctx.Err() == nil {
		return nil
	}
	why, _ := errors.AsType[*refusal](context.Cause(j.ctx))
	return why
}

// WriteHeader implements http.ResponseWriter.
func (j *job) WriteHeader(status int) {
	switch begun := j.begun.Load(); {
	case !begun && j.cancelCause() != nil:
	case status < http.StatusOK:
		j.ResponseWriter.WriteHeader(status)
	case !begun && j.status == 0 && len(j.buffer) == 0:
		j.status = status
	}
}

// Write implements http.ResponseWriter. Time that the reader takes does not count as waiting for
// content.
func (j *job) Write(b []byte) (int, error) {
	if why := j.cancelCause(); why != nil {
		return 0, why
	}
	if limit := int64(j.limiter.MaxResponseSize); limit > 0 && j.size+int64(len(b)) > limit {
		j.cancel(j.limiter.tooLong)
		return 0, j.limiter.tooLong
	}
	if j.size == 0 {
		retrieval.StateFromContext(j.ctx).SetPhase(retrieval.PhaseDataRetrieval)
	}
	if j.timer != nil {
		j.timer.Stop()
		defer j.timer.Reset(j.limiter.RetrievalTimeout)
	}
	defer j.slot.touch()
	j.size += int64(len(b))
	if !j.begun.Load() && j.size <= maxBuffered {
		j.buffer = append(j.buffer, b...)
		return len(b), nil
	}
	if err := j.begin(); err != nil {
		return 0, err
	}
	return j.send(b)
}

// begin sends the buffered status and body.
func (j *job) begin() error {
	if j.begun.Swap(true) {
		return nil
	}
	j.renewDeadline()
	if j.status != 0 {
		j.ResponseWriter.WriteHeader(j.status)
	}
	if len(j.buffer) == 0 {
		return nil
	}
	_, err := j.send(j.buffer)
	j.buffer = nil
	return err
}

func (j *job) send(b []byte) (int, error) {
	j.sending.Store(true)
	defer j.sending.Store(false)
	return j.ResponseWriter.Write(b)
}

// renewDeadline resets the write deadline. The server counts from the arrival of the request. If
// the wait for content had used up that time, nothing could be sent, not even a status.
func (j *job) renewDeadline() {
	if j.limiter.SendTimeout > 0 {
		// A connection without deadlines needs none.
		_ = http.NewResponseController(
			j.ResponseWriter).SetWriteDeadline(time.Now().Add(j.limiter.SendTimeout))
	}
}

// isIncomplete reports whether the handler gave up before the end of a response that has not begun.
func (j *job) isIncomplete(method string) bool {
	length, err := strconv.Atoi(j.Header().Get("Content-Length"))
	return !j.begun.Load() && method == http.MethodGet && err == nil && length != len(j.buffer)
}

// Flush implements http.Flusher.
func (j *job) Flush() {
	if j.cancelCause() == nil {
		// The next Write reports a client that has gone.
		_ = j.begin()
		_ = http.NewResponseController(j.ResponseWriter).Flush()
	}
}

// Unwrap lets http.ResponseController reach the connection.
func (j *job) Unwrap() http.ResponseWriter { return j.ResponseWriter }
