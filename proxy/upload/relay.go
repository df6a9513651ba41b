package upload

import (
	"maps"
	"net/http"
	"sync"

	"github.com/underlay/underlay/internal/syncs"
)

// Relay sends a response while its request is still being read. A client may send everything before
// it reads, so a write never waits for the client: unread output is kept in a Backlog.
type Relay struct {
	http.ResponseWriter
	begun bool
	wake  chan struct{} // has a token when next has content
	sent  chan struct{} // closed when everything is sent
	// header takes the handler's trailers while send runs, because HTTP/2 reads the real header at
	// each write.
	header http.Header

	mu   sync.Mutex
	next *Backlog
	err  error // of the connection
}

// NewRelay returns a relay to w. The caller must call Close before its handler returns.
func NewRelay(w http.ResponseWriter) *Relay {
	return &Relay{ResponseWriter: w, wake: make(chan struct{}, 1), sent: make(chan struct{}),
		next: new(Backlog)}
}

// Header implements http.ResponseWriter.
func (r *Relay) Header() http.Header {
	if r.header != nil {
		return r.header
	}
	return r.ResponseWriter.Header()
}

// Write implements http.ResponseWriter.
func (r *Relay) Write(p []byte) (int, error) {
	r.Flush()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.next.Write(p)
	syncs.Notify(r.wake)
	return n, err
}

// Flush implements http.Flusher. It sends the header; all output is sent immediately anyway.
func (r *Relay) Flush() {
	if !r.begun {
		r.begun = true
		_ = http.NewResponseController(r.ResponseWriter).Flush() // the next write fails too
		r.header = r.ResponseWriter.Header().Clone()
		go r.send()
	}
}

// Close waits until the client has taken everything. It may be called twice.
func (r *Relay) Close() {
	if r.begun && r.wake != nil {
		close(r.wake)
		<-r.sent
		maps.Copy(r.ResponseWriter.Header(), r.header)
		r.wake, r.header = nil, nil
	}
}

// send runs until Close.
func (r *Relay) send() {
	defer close(r.sent)
	for range r.wake {
		r.mu.Lock()
		now := r.next
		r.next = new(Backlog)
		r.mu.Unlock()
		_, err := now.WriteTo(r.ResponseWriter)
		_ = now.Close() // it was only read
		if err == nil {
			err = http.NewResponseController(r.ResponseWriter).Flush()
		}
		if err != nil {
			r.mu.Lock()
			r.err = err
			r.mu.Unlock()
		}
	}
}
