package gateway

import "net/http"

// serveWithHeaderHook serves a request, and lets a function change the response header last. Its
// changes replace the headers of the settings and of errors.
func serveWithHeaderHook(next http.Handler, w http.ResponseWriter, r *http.Request,
	change func(http.Header)) {
	last := &headerHook{ResponseWriter: w, change: change}
	next.ServeHTTP(last, r)
	last.apply() // for a response without a status or a body
}

type headerHook struct {
	http.ResponseWriter
	change func(http.Header) // nil once applied
}

func (h *headerHook) apply() {
	if h.change != nil {
		h.change(h.Header())
		h.change = nil
	}
}

// WriteHeader implements http.ResponseWriter.
func (h *headerHook) WriteHeader(status int) {
	h.apply()
	h.ResponseWriter.WriteHeader(status)
}

// Write implements io.Writer.
func (h *headerHook) Write(body []byte) (int, error) {
	h.apply()
	return h.ResponseWriter.Write(body)
}

// Flush implements http.Flusher.
func (h *headerHook) Flush() {
	h.apply()
	_ = http.NewResponseController(h.ResponseWriter).Flush() // the next Write reports a failure
}

// Unwrap lets http.ResponseController set deadlines.
func (h *headerHook) Unwrap() http.ResponseWriter { return h.ResponseWriter }
