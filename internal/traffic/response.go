package traffic

import (
	"context"
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/underlay/underlay/internal/httpserver"
)

// serverFields estimates the status line and the fields that are added later, such as Date.
const serverFields = 128

// Waiter prepares a response for the waits that the meter causes.
type Waiter interface {
	// BeginWait returns the context that ends the wait.
	BeginWait() context.Context
	EndWait()
}

// Response is an HTTP response whose header and body pass through a flow. Its handler must defer
// End, and call Finish after the last write.
type Response struct {
	http.ResponseWriter
	Flow
	Request *http.Request
	Waiter  Waiter // nil: a wait needs no preparation, and ends with the request

	hasHeader bool
	owed      int   // bytes of the header, which are taken with the first piece
	buffered  bool  // the server may hold back written bytes
	refused   bool  // by CheckDownload
	err       error // of the flow; all later output is dropped
}

// WriteHeader implements http.ResponseWriter.
func (r *Response) WriteHeader(status int) {
	r.countHeader()
	r.ResponseWriter.WriteHeader(status)
}

func (r *Response) countHeader() {
	if r.hasHeader {
		return
	}
	r.hasHeader = true
	r.owed = serverFields + httpserver.GatheredFields(r.Request)
	for name, values := range r.Header() {
		for _, value := range values {
			r.owed += len(name) + len(value) + len(": \r\n")
		}
	}
	length := r.Header()["Content-Length"]
	if len(length) > 0 && r.Request.Method != http.MethodHead {
		size, _ := strconv.ParseInt(length[0], 10, 64) // 0 is an unknown size
		size += int64(r.owed)
		r.Expect(size)
		if kind := r.Header()["Content-Type"]; len(kind) > 0 && kind[0] == blockType {
			r.expectBlock(size)
		}
	}
}

// Write implements io.Writer.
func (r *Response) Write(b []byte) (n int, err error) {
	r.countHeader()
	if r.Request.Method == http.MethodHead { // the server drops the body
		return r.ResponseWriter.Write(b)
	}
	r.buffered = r.buffered || r.owed > 0 // the header need not wait for the body's turn
	for r.err == nil {
		piece := b[n:min(len(b), n+r.meter.Piece())]
		if r.err = r.take(len(piece)); r.err != nil {
			break
		}
		written, err := r.ResponseWriter.Write(piece)
		r.buffered = true
		if n += written; err != nil || n == len(b) {
			return n, err
		}
	}
	return n, r.err
}

func (r *Response) take(n int) error {
	n, r.owed = n+r.owed, 0
	if n == 0 || r.TakeNow(n) {
		return nil
	}
	if r.buffered { // at a slow rate, the client would otherwise see a long silence
		r.Flush()
	}
	if r.Waiter == nil {
		return r.Take(r.Request.Context(), n)
	}
	defer r.Waiter.EndWait()
	return r.Take(r.Waiter.BeginWait(), n)
}

// Flush implements http.Flusher.
func (r *Response) Flush() {
	r.countHeader()
	r.buffered = false
	_ = http.NewResponseController(r.ResponseWriter).Flush() // the next Write reports a failure
}

// Unwrap lets http.ResponseController reach the connection.
func (r *Response) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// Err returns why a part of the body was dropped, or nil.
func (r *Response) Err() error { return r.err }

// Finish counts a header without a body. If a part of the body was dropped, it aborts the response
// with a panic, so that no client considers it complete.
func (r *Response) Finish() {
	if r.err == nil {
		r.countHeader()
		_ = r.take(0) // the response is complete, and as small as a refusal
		return
	}
	// Load balancers consider a peer broken if it closes a connection without a status line.
	r.Flush()
	httpserver.SendGathered(r.Request)
	panic(http.ErrAbortHandler)
}

// SetRetryHeader sets the header of a refusal, whose status is 429.
func (m *Meter) SetRetryHeader(h http.Header, c Class) { setRetryHeader(h, m.RetryAfter(c)) }

func setRetryHeader(h http.Header, wait time.Duration) {
	h.Set("Retry-After", strconv.Itoa(int(math.Ceil(max(wait, minRetry).Seconds()))))
	h.Set("Cache-Control", "no-store")
}
