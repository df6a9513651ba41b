package request

import (
	"bytes"
	"maps"
	"net/http"
)

// Recording is an http.ResponseWriter that keeps the whole response in memory. The zero value is
// ready to use.
type Recording struct {
	Status int // 0 until the response begins
	Body   bytes.Buffer

	header  http.Header
	atStart http.Header // copy of header from the first write
	flushed bool
}

// Record serves a request into a Recording.
func Record(h http.Handler, r *http.Request) *Recording {
	rec := new(Recording)
	h.ServeHTTP(rec, r)
	rec.WriteHeader(http.StatusOK)
	return rec
}

// Header implements http.ResponseWriter. After the response, it has the trailers too.
func (r *Recording) Header() http.Header {
	if r.header == nil {
		r.header = make(http.Header)
	}
	return r.header
}

// WriteHeader implements http.ResponseWriter.
func (r *Recording) WriteHeader(status int) {
	if r.Status == 0 {
		r.Status = status
		r.atStart = r.header.Clone()
	}
}

// Write implements http.ResponseWriter.
func (r *Recording) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	return r.Body.Write(p)
}

// Flush implements http.Flusher, which kubo requires.
func (r *Recording) Flush() {
	r.WriteHeader(http.StatusOK)
	r.flushed = true
}

// Replay sends the response. Headers that were set after its start become trailers.
func (r *Recording) Replay(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.atStart)
	w.WriteHeader(r.Status)
	_, _ = w.Write(r.Body.Bytes()) // fails only if the client has disconnected
	if r.flushed {
		_ = http.NewResponseController(w).Flush()
	}
	for name, values := range r.header {
		if _, sent := r.atStart[name]; !sent {
			w.Header()[name] = values
		}
	}
}
