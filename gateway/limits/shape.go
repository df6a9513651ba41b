package limits

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	// bodyTimeout bounds the wait for a request body. No request to the gateway needs a large one.
	bodyTimeout = 10 * time.Second
	// unusedTimeout and unusedBytes bound the reading of a body that the response does not depend on.
	unusedTimeout = 500 * time.Millisecond
	unusedBytes   = 64 << 10
)

// shape has the limits on the form of a request.
type shape struct{ pathLength, pathDepth int }

// check returns a refusal if the form of the request is not accepted, or nil.
func (s shape) check(r *http.Request) *refusal {
	switch {
	case len(r.RequestURI) > s.pathLength:
		return &refusal{kind: KindShape, status: http.StatusRequestURITooLong,
			reason: fmt.Sprintf("The address is longer than the %d bytes that this gateway reads.",
				s.pathLength)}
	case strings.Count(r.URL.Path, "/") > s.pathDepth:
		return &refusal{kind: KindShape, status: http.StatusBadRequest,
			reason: fmt.Sprintf("The path has more than the %d parts that this gateway follows.",
				s.pathDepth)}
	}
	return nil
}

// takeBody bounds the time for the body of a request. It reads and drops the body of a GET or HEAD:
// some proxies send an empty one with each request, and the server notices that a client has gone
// only after the end of the body. If that does not come soon, the request is answered anyway, as
// the last one on its connection.
func takeBody(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength == 0 {
		return
	}
	conn := http.NewResponseController(w) // not a connection if it has no deadlines
	if !reads(r) {
		_ = conn.SetReadDeadline(time.Now().Add(bodyTimeout))
		return
	}
	_ = conn.SetReadDeadline(time.Now().Add(unusedTimeout))
	if _, err := io.CopyN(io.Discard, r.Body, unusedBytes); errors.Is(err, io.EOF) {
		_ = conn.SetReadDeadline(time.Time{})
	}
}

func reads(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}
