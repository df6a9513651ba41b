package gateway

import "net/http"

// serveWithLastWord serves a request, and lets a function change the response header last. Its
// changes replace the headers of the settings and of errors.
func serveWithLastWord(next http.Handler, w http.ResponseWriter, r *http.Request,
	change func(http.Header)) {
	last := &lastWord{ResponseWriter: w, change: change}
	next.ServeHTTP(last, r)
	last.apply() // for a response without a status or a body
}

type lastWord struct {
	http.ResponseWriter
	change func(http.Header) // nil once applied
}

func (l *lastWord) apply() {
	if l.change != nil {
		l.change(l.Header())
		l.change = nil
	}
}

// WriteHeader implements http.ResponseWriter.
func (l *lastWord) WriteHeader(status int) {
	l.apply()
	l.ResponseWriter.WriteHeader(status)
}

// Write implements io.Writer.
func (l *lastWord) Write(body []byte) (int, error) {
	l.apply()
	return l.ResponseWriter.Write(body)
}

// Flush implements http.Flusher.
func (l *lastWord) Flush() {
	l.apply()
	_ = http.NewResponseController(l.ResponseWriter).Flush() // the next Write reports a failure
}

// Unwrap lets http.ResponseController set deadlines.
func (l *lastWord) Unwrap() http.ResponseWriter { return l.ResponseWriter }
