package httpserver

import (
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

const (
	// maxDiscardBytes and discardTimeout limit how much of a refused request is read, and for how
	// long.
	maxDiscardBytes = 1 << 30
	discardTimeout  = 30 * time.Second
	// discardIdleTimeout is how long the client may pause meanwhile.
	discardIdleTimeout = 2 * time.Second
)

// discardBody reads the rest of a refused request. Most clients read the response only after they
// have sent everything, and lose it if the server closes the connection earlier.
func discardBody(from io.Reader, setDeadline func(time.Time) error) {
	part := make([]byte, 32<<10)
	end := time.Now().Add(discardTimeout)
	for left := maxDiscardBytes; left > 0 && time.Now().Before(end); {
		if setDeadline(time.Now().Add(discardIdleTimeout)) != nil {
			return
		}
		n, err := from.Read(part)
		if err != nil { // the client has read the response, or disconnected
			return
		}
		left -= n
	}
}

// readBeforeClose drains the body of a request that asks to close the connection. net/http closes
// such a connection immediately, skipping the step in which [conn.CloseWrite] drains it.
func readBeforeClose(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.Close || r.ContentLength == 0 || r.ProtoMajor != 1 {
			next.ServeHTTP(w, r)
			return
		}
		body := &requestBody{ReadCloser: r.Body}
		r = r.WithContext(r.Context()) // a copy, because the server needs the original body
		r.Body = body
		next.ServeHTTP(w, r)
		if !body.ended.Load() && (body.begun.Load() || r.Header.Get("Expect") == "") {
			discardBody(body.ReadCloser, http.NewResponseController(w).SetReadDeadline)
		}
	})
}

// requestBody records whether a body was read. The server closes the body.
type requestBody struct {
	io.ReadCloser
	begun, ended atomic.Bool
}

// Read implements io.Reader.
func (b *requestBody) Read(p []byte) (int, error) {
	b.begun.Store(true)
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.ended.Store(true)
	}
	return n, err
}

// Close implements io.Closer.
func (b *requestBody) Close() error { return nil }
