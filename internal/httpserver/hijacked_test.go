package httpserver

import (
	"net/http"
	"testing"
)

// Requests through a tunnel are answered one by one, and drained like all others.
func TestTunnelEndsHere(t *testing.T) {
	s := serveOn(t, listenLoopback(t), Options{Handler: hello(), Grace: testTimeout, Tunnels: true})
	c := dial(t, s.addr)
	if _, err := c.Write(
		[]byte("CONNECT elsewhere.test:80 HTTP/1.1\r\nHost: elsewhere.test:80\r\n\r\n")); err != nil {
		t.Fatal(err)
	}
	res, err := http.ReadResponse(c.in, &http.Request{Method: http.MethodConnect})
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("%v, %v", res, err)
	}
	for range 2 {
		if last, err := c.request(); err != nil || last {
			t.Fatalf("ends after this answer: %v, error %v", last, err)
		}
	}
	s.cancel()
	if err := c.closed(); err != nil {
		t.Error(err)
	}
	if err := s.ended(t); err != nil {
		t.Errorf("serve: %v", err)
	}
}
