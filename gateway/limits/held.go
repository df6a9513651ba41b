package limits

import (
	"net/http"
	"strconv"
	"sync/atomic"
	"time"
)

// mostHeld bounds the part of a body that is held back. It is more than the server buffers, so a
// response that is cut later has its status line. Load balancers consider a peer broken if it
// closes a connection without one.
const mostHeld = 8 << 10

// held is a response that holds back its header and the first bytes of its body. Until it begins,
// an error can replace it.
type held struct {
	http.ResponseWriter
	sendTimeout time.Duration // for sending the held part; 0: none

	status  int    // 0: none was set
	body    []byte // the held part
	begun   atomic.Bool
	sending atomic.Bool // a Write waits for the reader
}

// WriteHeader implements http.ResponseWriter.
func (h *held) WriteHeader(status int) {
	switch {
	case status < http.StatusOK:
		h.ResponseWriter.WriteHeader(status)
	case h.status == 0 && len(h.body) == 0 && !h.begun.Load():
		h.status = status
	}
}

// Write implements io.Writer.
func (h *held) Write(b []byte) (int, error) {
	if !h.begun.Load() && len(h.body)+len(b) <= mostHeld {
		h.body = append(h.body, b...)
		return len(b), nil
	}
	if err := h.begin(); err != nil {
		return 0, err
	}
	return h.send(b)
}

// begin sends the held part.
func (h *held) begin() error {
	if h.begun.Swap(true) {
		return nil
	}
	h.renewDeadline()
	if h.status != 0 {
		h.ResponseWriter.WriteHeader(h.status)
	}
	if len(h.body) == 0 {
		return nil
	}
	_, err := h.send(h.body)
	h.body = nil
	return err
}

func (h *held) send(b []byte) (int, error) {
	h.sending.Store(true)
	defer h.sending.Store(false)
	return h.ResponseWriter.Write(b)
}

// renewDeadline restarts the reader's time. The server counts from the arrival of the request. If
// the wait for content had used up that time, nothing could be sent, not even a status.
func (h *held) renewDeadline() {
	if h.sendTimeout > 0 {
		// A connection without deadlines needs none.
		_ = http.NewResponseController(h.ResponseWriter).SetWriteDeadline(time.Now().Add(h.sendTimeout))
	}
}

// lacks reports whether the handler gave up before the end of the response.
func (h *held) lacks(method string) bool {
	if h.begun.Load() {
		return false
	}
	length, err := strconv.Atoi(h.Header().Get("Content-Length"))
	return method == http.MethodGet && err == nil && length != len(h.body)
}
