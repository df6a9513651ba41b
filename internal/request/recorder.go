package request

import (
	"io"
	"net/http"
)

// Recorder is an http.ResponseWriter that records the status and size of a response.
type Recorder struct {
	http.ResponseWriter
	Status int // 0 before the response begins
	Bytes  int64
}

// begin records the start of the response. Without a status, it is 200.
func (r *Recorder) begin() {
	if r.Status < http.StatusOK {
		r.Status = http.StatusOK
	}
}

// WriteHeader implements http.ResponseWriter.
func (r *Recorder) WriteHeader(status int) {
	if r.Status < http.StatusOK { // statuses below 200 precede another one
		r.Status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (r *Recorder) Write(p []byte) (int, error) {
	r.begin()
	n, err := r.ResponseWriter.Write(p)
	r.Bytes += int64(n)
	return n, err
}

// ReadFrom implements io.ReaderFrom, so that the connection can use its fastest copy path.
func (r *Recorder) ReadFrom(from io.Reader) (int64, error) {
	r.begin()
	n, err := io.Copy(r.ResponseWriter, from)
	r.Bytes += n
	return n, err
}

// Flush implements http.Flusher, which kubo looks for.
func (r *Recorder) Flush() { _ = http.NewResponseController(r.ResponseWriter).Flush() }

// Unwrap lets http.ResponseController reach the connection.
func (r *Recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
