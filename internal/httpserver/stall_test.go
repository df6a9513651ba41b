package httpserver

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"
)

// stallCase is a handler, and a client that sends a body and receives a response.
type stallCase struct {
	handle  func(w http.ResponseWriter, r *http.Request, timeout time.Duration) error
	send    func(body io.WriteCloser, timeout time.Duration) // nil: no body
	receive func(body io.Reader, timeout time.Duration)      // nil: it reads nothing
	exempt  bool
	pauses  Pauses
}

// run returns the result of the handler.
func (c stallCase) run(t *testing.T, http2 bool, timeout time.Duration) error {
	result := make(chan error, 1)
	s := serveOn(t, listenLoopback(t), Options{ClearHTTP2: true,
		Stalls: StallOptions{Timeout: timeout, MayPause: func(*http.Request) bool { return c.exempt }},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			AllowPauses(r.Context(), c.pauses)
			result <- errors.Join(c.handle(w, r, timeout), r.Context().Err())
		})})
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(http2)
	transport.Protocols.SetHTTP1(!http2)
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.addr, nil)
	if c.send != nil {
		from, to := io.Pipe()
		defer to.Close()
		req.Body = from
		go c.send(to, timeout)
	}
	go func() {
		if resp, err := transport.RoundTrip(req); err == nil && c.receive != nil {
			c.receive(resp.Body, timeout)
		}
	}()
	select {
	case err := <-result:
		return err
	case <-time.After(testTimeout + 4*timeout):
		t.Fatal("the handler does not end")
		return nil
	}
}

func eachProtocol(t *testing.T, cases map[string]stallCase, f func(*testing.T, stallCase, bool)) {
	for name, c := range cases {
		for protocol, http2 := range map[string]bool{"HTTP1": false, "HTTP2": true} {
			t.Run(name+" in "+protocol, func(t *testing.T) { t.Parallel(); f(t, c, http2) })
		}
	}
}

func readBody(_ http.ResponseWriter, r *http.Request, _ time.Duration) error {
	_, err := io.Copy(io.Discard, r.Body)
	if Stalled(r.Context()) != errors.Is(err, os.ErrDeadlineExceeded) {
		panic(fmt.Sprintf("Stalled is %t after the error %v", Stalled(r.Context()), err))
	}
	return err
}

// beyondBuffers is more than the buffers of a connection take.
const beyondBuffers = 24 << 20

func writeMuch(w http.ResponseWriter, _ *http.Request, _ time.Duration) error {
	_, err := w.Write(make([]byte, beyondBuffers))
	return err
}

func sendOneByte(body io.WriteCloser, _ time.Duration) { _, _ = body.Write([]byte{0}) }

// slowly calls step 20 times within twice the timeout.
func slowly(timeout time.Duration, step func()) {
	for range 20 {
		step()
		<-time.After(timeout / 10)
	}
}

func sendSlowly(body io.WriteCloser, timeout time.Duration) {
	slowly(timeout, func() { sendOneByte(body, 0) })
	_ = body.Close()
}

func sendLate(body io.WriteCloser, timeout time.Duration) {
	slowly(timeout, func() {})
	_ = body.Close()
}

func TestStalledClientsAreEnded(t *testing.T) {
	eachProtocol(t, map[string]stallCase{
		"body":                           {handle: readBody, send: sendOneByte},
		"response":                       {handle: writeMuch},
		"response after an ignored body": {handle: writeMuch, send: sendOneByte},
		"body beyond its pause": {handle: readBody, send: sendOneByte,
			pauses: Pauses{Sending: time.Second / 4, Reading: Forever}},
		"response beyond its pause": {handle: writeMuch,
			pauses: Pauses{Sending: Forever, Reading: time.Second / 4}},
		"response that others wait for": {handle: writeMuch,
			pauses: Pauses{Reading: Forever, Needed: func() bool { return true }}},
		"gathered response": {handle: func(w http.ResponseWriter, r *http.Request,
			_ time.Duration) error {
			Gather(r)
			return writeMuch(w, r, 0)
		}},
		"copied response": {handle: func(w http.ResponseWriter, _ *http.Request, _ time.Duration) error {
			w.Header().Set("Content-Length", "99999999")
			_, err := io.CopyN(w, strings.NewReader(strings.Repeat("x", beyondBuffers)), beyondBuffers)
			return err
		}},
	}, func(t *testing.T, c stallCase, http2 bool) {
		err := c.run(t, http2, 100*time.Millisecond)
		if err == nil || !http2 && !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the handler ends with %v, want a timeout", err)
		}
	})
}

// workBetween is a handler that is silent before, within and after the body.
func workBetween(w http.ResponseWriter, r *http.Request, timeout time.Duration) error {
	<-time.After(timeout * 5 / 4)
	_, first := r.Body.Read(make([]byte, 1))
	<-time.After(timeout * 5 / 4)
	rest := errors.Join(readBody(w, r, 0), readBody(w, r, 0), http.NewResponseController(w).Flush())
	<-time.After(timeout * 5 / 4)
	_, err := w.Write(make([]byte, 8<<10))
	return errors.Join(first, rest, err)
}

// writeWhileReading is a handler whose client reads only after it has sent everything.
func writeWhileReading(w http.ResponseWriter, r *http.Request, _ time.Duration) error {
	_ = http.NewResponseController(w).EnableFullDuplex()
	written := make(chan error)
	go func() { written <- writeMuch(w, r, 0) }()
	return errors.Join(readBody(w, r, 0), <-written)
}

func TestClientsThatMakeProgressGoOn(t *testing.T) {
	eachProtocol(t, map[string]stallCase{
		"slow body":      {handle: readBody, send: sendSlowly},
		"silent handler": {handle: workBetween, send: sendSlowly},
		"slow reader": {handle: writeMuch, receive: func(body io.Reader, timeout time.Duration) {
			slowly(timeout, func() { _, _ = io.CopyN(io.Discard, body, 64<<10) })
			_, _ = io.Copy(io.Discard, body)
		}},
		"reader that sends first": {handle: writeWhileReading, send: sendSlowly,
			receive: func(body io.Reader, timeout time.Duration) {
				slowly(timeout, func() {})
				_, _ = io.Copy(io.Discard, body)
			}},
		"exempt reader": {handle: writeMuch, pauses: Pauses{Reading: Forever},
			receive: func(body io.Reader, timeout time.Duration) {
				slowly(timeout, func() {})
				_, _ = io.Copy(io.Discard, body)
			}},
		"paused body": {handle: readBody, pauses: Pauses{Sending: time.Hour}, send: sendLate},
		"exempt body": {handle: readBody, exempt: true, send: sendLate},
	}, func(t *testing.T, c stallCase, http2 bool) {
		var err error
		// An overloaded machine can stall the client.
		for timeout := 300 * time.Millisecond; timeout < testTimeout; timeout *= 4 {
			if err = c.run(t, http2, timeout); err == nil {
				return
			}
		}
		t.Error(err)
	})
}

// A client of HTTP/2 such as curl stops reading its whole connection when its output is blocked.
func TestConnectionPausesIfAllItsRequestsMay(t *testing.T) {
	var c connRequests
	plain, download := &stallLimits{timeout: time.Minute}, &stallLimits{timeout: time.Minute}
	download.allowed.Store(&Pauses{Reading: Forever})
	for i, step := range []struct {
		do      func(*stallLimits)
		request *stallLimits
		want    bool
	}{{c.add, download, true}, {c.add, plain, false}, {c.remove, plain, true},
		{c.remove, download, true}, {c.add, plain, false}, {c.remove, plain, false}} {
		step.do(step.request)
		if got := c.allowPause(time.Hour); got != step.want {
			t.Errorf("after step %d, the client may pause: %t", i, got)
		}
	}
}
