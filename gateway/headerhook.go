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

func (l *headerHook) apply() {
	if l.change != nil {
		l.change(l.Header())
		l.change = nil
	}
}

// WriteHeader implements http.ResponseWriter.
func (l *headerHook) WriteHeader(status int) {
	l.apply()
	l.ResponseWriter.WriteHeader(status)
}

// Write implements io.Writer.
func (l *headerHook) Write(body []byte) (int, error) {
	l.apply()
	return l.ResponseWriter.Write(body)
}

// Flush implements http.Flusher.
func (l *headerHook) Flush() {
	l.apply()
	_ = http.NewResponseController(l.ResponseWriter).Flush() // the next Write reports a failure
}

// Unwrap lets http.ResponseController set deadlines.
func (l *headerHook) Unwrap() http.ResponseWriter { return l.ResponseWriter }
