package upload

import (
	"maps"
	"net/http"
	"sync"
	"time"
)

const (
	// flushDelay is how long flushed output waits for more.
	flushDelay = time.Millisecond
	// blockingBytes is the most output that a blocking Relay keeps.
	blockingBytes = 32 << 10
)

// Relay sends a response in few system calls. Its Flush only schedules the output, which is sent
// after flushDelay with all that has followed. A short response thus takes one write, a long list
// one for many lines, and a slow stream still arrives at once.
//
// One goroutine at a time may call its methods.
type Relay struct {
	http.ResponseWriter
	blocking bool
	begun    bool        // the status is set
	timer    *time.Timer // nil before the first Flush
	// header takes the handler's trailers while the timer may send, because HTTP/2 reads the real
	// header at each write.
	header http.Header

	sending sync.Mutex // held during each use of the ResponseWriter's body; taken before mu
	closed  bool

	mu        sync.Mutex
	next      *Backlog
	scheduled bool  // the timer will flush
	err       error // of the connection
}

// NewRelay returns a relay to w whose writes never wait for the client, which may send its whole
// request before it reads. Unread output is kept in a Backlog. The caller must call Close before
// its handler returns.
func NewRelay(w http.ResponseWriter) *Relay { return &Relay{ResponseWriter: w, next: new(Backlog)} }

// NewBlockingRelay is like NewRelay, but its writes wait for the client, and large ones are not
// copied.
func NewBlockingRelay(w http.ResponseWriter) *Relay {
	r := NewRelay(w)
	r.blocking = true
	return r
}

// Header implements http.ResponseWriter.
func (r *Relay) Header() http.Header {
	if r.header != nil {
		return r.header
	}
	return r.ResponseWriter.Header()
}

// WriteHeader implements http.ResponseWriter.
func (r *Relay) WriteHeader(status int) {
	if !r.begun {
		r.begun = status >= http.StatusOK // lower statuses precede another one
		r.ResponseWriter.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter.
func (r *Relay) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	r.mu.Lock()
	if r.err == nil && (!r.blocking || r.next.Size()+int64(len(p)) <= blockingBytes) {
		defer r.mu.Unlock()
		return r.next.Write(p)
	}
	r.mu.Unlock()
	r.sending.Lock()
	defer r.sending.Unlock()
	if err := r.send(p, false); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush implements http.Flusher.
func (r *Relay) Flush() {
	r.WriteHeader(http.StatusOK)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.timer == nil:
		r.header = r.ResponseWriter.Header().Clone()
		r.timer = time.AfterFunc(flushDelay, r.flushNow)
	case !r.scheduled:
		r.timer.Reset(flushDelay)
	}
	r.scheduled = true
}

// Unwrap lets http.ResponseController set the deadlines of the connection.
func (r *Relay) Unwrap() http.ResponseWriter { return r.ResponseWriter }

func (r *Relay) flushNow() {
	r.sending.Lock()
	defer r.sending.Unlock()
	if !r.closed {
		_ = r.send(nil, true) // the next write fails too
	}
}

// send writes the kept output, and then p. The caller holds r.sending.
func (r *Relay) send(p []byte, flush bool) error {
	r.mu.Lock()
	kept, err := r.next, r.err
	r.next = new(Backlog)
	if flush {
		r.scheduled = false
	} else if r.scheduled { // the timer need not interrupt a fast stream
		r.timer.Reset(flushDelay)
	}
	r.mu.Unlock()
	defer kept.Close() // it was only read
	if err == nil {
		_, err = kept.WriteTo(r.ResponseWriter)
	}
	if err == nil && len(p) > 0 {
		_, err = r.ResponseWriter.Write(p)
	}
	if err == nil && flush {
		err = http.NewResponseController(r.ResponseWriter).Flush()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err = err
	return err
}

// Close writes the rest of the output, which the server sends together with the end of the
// response. It may be called twice.
func (r *Relay) Close() { r.end(false) }

// Abort is like Close, for a response that will be cut off. It sends all flushed output.
func (r *Relay) Abort() { r.end(r.timer != nil) }

func (r *Relay) end(flush bool) {
	r.sending.Lock()
	defer r.sending.Unlock()
	if r.closed {
		return
	}
	r.closed = true
	if r.timer != nil {
		r.timer.Stop()
		r.mu.Lock()
		r.scheduled = false
		r.mu.Unlock()
	}
	_ = r.send(nil, flush) // the client is gone if this fails
	maps.Copy(r.ResponseWriter.Header(), r.header)
	r.header = nil
}
