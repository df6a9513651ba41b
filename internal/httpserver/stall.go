package httpserver

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// largeRead is the size of reads from a large body. A form parser would read 4 KiB at a time.
	largeRead = 64 << 10
	// writeAttempts is how often a blocked write is tried within the timeout. The kernel wakes a
	// writer only when megabytes are free, so only a new attempt notices a slow reader.
	writeAttempts = 8
	// streamPiece is how many bytes an HTTP/2 client must accept within the timeout.
	streamPiece = 64 << 10
)

// StallOptions configure how a server ends the requests of clients that make no progress. Only time
// in which the server waits for the client counts, so a handler may work or be silent for any time.
type StallOptions struct {
	// Timeout is how long a read of the body or a write of the response may be blocked; 0: forever.
	// A client need not read while it is sending. Writes are limited only on TCP connections.
	// AllowPauses extends the timeout for a request.
	Timeout time.Duration
	// MayPause reports whether the body of a request is exempt. It may be nil.
	MayPause func(*http.Request) bool
}

// Wrap limits the pauses of request bodies, and of HTTP/2 responses, which have their own flow
// control. A server without Options.Stalls may use it for single routes. Only that option limits
// the pauses of the connection's writes.
func (s StallOptions) Wrap(next http.Handler) http.Handler {
	if s.Timeout == 0 {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limits := &stallLimits{timeout: s.Timeout, hasBody: r.ContentLength != 0}
		conn := routeOf(r).conn
		if conn != nil {
			conn.requests.add(limits)
			defer conn.requests.remove(limits)
		}
		// The request is a copy, because the server needs the original body.
		r = r.WithContext(context.WithValue(r.Context(), limitsKey{}, limits))
		var stream *timedStream
		if r.ProtoMajor == 2 {
			stream = newTimedStream(w, limits)
			defer stream.finish()
			w = stream
		}
		if limits.hasBody {
			body := &bufferedBody{timedBody: timedBody{ReadCloser: r.Body, w: w, limits: limits,
				exempt: s.MayPause != nil && s.MayPause(r), conn: conn, stream: stream}}
			if stream == nil { // before it responds, net/http reads a body that the handler ignores
				body.setDeadline(time.Now().Add(s.Timeout))
			}
			defer body.finish()
			r.Body = body
		}
		next.ServeHTTP(w, r)
	})
}

// send calls write, which continues where its last call has stopped, until all is written. It
// resets the connection of a stalled client. A deadline of the caller replaces the timeout.
func (c *conn) send(write func() (int64, error)) error {
	if c.stallTimeout == 0 || c.hasDeadline.Load() {
		_, err := write()
		return err
	}
	var paused time.Duration
	for paused < c.stallTimeout || c.requests.allowPause(paused) {
		// If this fails, the write fails too.
		_ = c.tcpConn.SetWriteDeadline(time.Now().Add(c.stallTimeout / writeAttempts))
		n, err := write()
		if !errors.Is(err, os.ErrDeadlineExceeded) || c.hasDeadline.Load() {
			return err
		}
		paused += c.stallTimeout / writeAttempts
		if c.received.Swap(false) || n > 0 {
			paused = 0
		}
	}
	_ = c.SetLinger(0) // both fail only if the connection is closed
	_ = c.tcpConn.Close()
	return fmt.Errorf("the client has read nothing for %s: %w", paused, os.ErrDeadlineExceeded)
}

// timedBody is a request body that fails after a pause.
type timedBody struct {
	io.ReadCloser
	limits *stallLimits
	exempt bool
	conn   *conn        // nil: not TCP
	stream *timedStream // nil: not HTTP/2
	err    error        // ends the body; a later deadline would cancel the request

	mu sync.Mutex
	w  http.ResponseWriter // nil after the handler, whose goroutines may still read
}

// Read implements io.Reader.
func (b *timedBody) Read(p []byte) (n int, _ error) {
	if b.err != nil {
		return 0, b.err
	}
	timeout := b.limits.sending()
	b.setDeadline(time.Now().Add(timeout))
	n, b.err = b.ReadCloser.Read(p)
	if errors.Is(b.err, os.ErrDeadlineExceeded) {
		b.limits.stalled.Store(true)
		b.err = fmt.Errorf("the client has sent nothing for %s: %w", timeout, b.err)
		return n, b.err
	}
	if b.stream != nil || b.err != nil { // in these cases a deadline would expire without a read
		b.setDeadline(time.Time{})
	}
	if b.stream != nil {
		b.stream.extend()
	}
	if b.conn != nil {
		b.conn.received.Store(true)
	}
	return n, b.err
}

func (b *timedBody) setDeadline(t time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.w != nil && !b.exempt {
		_ = http.NewResponseController(b.w).SetReadDeadline(t) // fails if the connection is closed
	}
}

func (b *timedBody) finish() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.w = nil
}

// bufferedBody is a timedBody that gets a buffer once it has proved large.
type bufferedBody struct {
	timedBody
	read   int
	buffer *bufio.Reader
}

// Read implements io.Reader.
func (b *bufferedBody) Read(p []byte) (int, error) {
	if b.buffer != nil {
		return b.buffer.Read(p)
	}
	n, err := b.timedBody.Read(p)
	b.read += n
	if b.read > largeRead {
		b.buffer = bufio.NewReaderSize(&b.timedBody, largeRead)
	}
	return n, err
}

// timedStream is an HTTP/2 response that is reset when a write is blocked for too long. It uses a
// timer, because each change of a deadline is a message to the connection's goroutine.
type timedStream struct {
	http.ResponseWriter
	limits      *stallLimits
	timer       *time.Timer
	hasDeadline atomic.Bool // SetWriteDeadline has set one

	mu      sync.Mutex
	writing bool
	since   time.Time // of the last progress
}

func newTimedStream(w http.ResponseWriter, limits *stallLimits) *timedStream {
	s := &timedStream{ResponseWriter: w, limits: limits}
	s.timer = time.AfterFunc(limits.timeout, s.check)
	return s
}

// check resets the stream if a write has been blocked for too long.
func (s *timedStream) check() {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !s.writing || s.hasDeadline.Load():
	case time.Since(s.since) < s.limits.reading():
		s.timer.Reset(s.limits.timeout / writeAttempts)
	default:
		_ = http.NewResponseController(s.ResponseWriter).SetWriteDeadline(time.Unix(1, 0)) // never fails
	}
}

// extend restarts the timeout.
func (s *timedStream) extend() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since = time.Now()
	s.timer.Reset(s.limits.timeout)
}

func (s *timedStream) setWriting(writing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writing = writing
}

// Write implements http.ResponseWriter.
func (s *timedStream) Write(p []byte) (n int, _ error) {
	defer s.setWriting(false)
	for {
		s.extend()
		s.setWriting(true)
		written, err := s.ResponseWriter.Write(p[n:min(len(p), n+streamPiece)])
		n += written
		if err != nil || n == len(p) {
			return n, err
		}
	}
}

// Flush implements http.Flusher.
func (s *timedStream) Flush() {
	defer s.setWriting(false)
	s.extend()
	s.setWriting(true)
	_ = http.NewResponseController(s.ResponseWriter).Flush() // the next write fails too
}

// SetWriteDeadline replaces the timeout with a deadline, for http.ResponseController.
func (s *timedStream) SetWriteDeadline(t time.Time) error {
	s.hasDeadline.Store(!t.IsZero())
	return http.NewResponseController(s.ResponseWriter).SetWriteDeadline(t)
}

// Unwrap lets http.ResponseController reach the stream.
func (s *timedStream) Unwrap() http.ResponseWriter { return s.ResponseWriter }

// finish limits the time for the output that the server has buffered.
func (s *timedStream) finish() {
	s.timer.Stop()
	if !s.hasDeadline.Load() {
		_ = s.SetWriteDeadline(time.Now().Add(s.limits.reading())) // never fails
	}
}
