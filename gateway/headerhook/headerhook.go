// Package headerhook lets a function change the header of a response last. Its changes replace the
// headers of the settings, of websites and of errors. It does not see the fields that
// httpserver.GatherHeader has taken.
package headerhook

import "net/http"

// Serve serves a request with a [Writer].
func Serve(next http.Handler, w http.ResponseWriter, r *http.Request, change func(http.Header)) {
	last := New(w, change)
	next.ServeHTTP(last, r)
	last.Apply()
}

// Writer is a response that calls a function once, just before its header is sent.
type Writer struct {
	http.ResponseWriter
	change func(http.Header) // nil once applied
}

// New returns a Writer. The caller must call Apply after a response without a status or a body.
func New(w http.ResponseWriter, change func(http.Header)) *Writer { return &Writer{w, change} }

// Apply calls the function, unless the Writer has done so.
func (h *Writer) Apply() {
	if h.change != nil {
		h.change(h.Header())
		h.change = nil
	}
}

// WriteHeader implements http.ResponseWriter.
func (h *Writer) WriteHeader(status int) {
	h.Apply()
	h.ResponseWriter.WriteHeader(status)
}

// Write implements io.Writer.
func (h *Writer) Write(body []byte) (int, error) {
	h.Apply()
	return h.ResponseWriter.Write(body)
}

// Flush implements http.Flusher.
func (h *Writer) Flush() {
	h.Apply()
	_ = http.NewResponseController(h.ResponseWriter).Flush() // the next Write reports a failure
}

// Unwrap lets http.ResponseController set deadlines.
func (h *Writer) Unwrap() http.ResponseWriter { return h.ResponseWriter }
