package httpserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// serve2 starts a server that also supports HTTP/2, and a client that uses only HTTP/2.
func serve2(t *testing.T, handler http.Handler, grace time.Duration) (*serving, *http.Client) {
	t.Helper()
	s := serveOn(t, listenLoopback(t), Options{Handler: handler, Grace: grace, ClearHTTP2: true})
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(transport.CloseIdleConnections)
	return s, &http.Client{Transport: transport, Timeout: testTimeout}
}

// fetch sends a request and returns the body.
func fetch(c *http.Client, url string) (string, error) {
	res, err := c.Get(url)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return string(body), errors.Join(err, res.Body.Close())
}

func TestHTTP2WithoutTLS(t *testing.T) {
	s, client := serve2(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Proto, " from ", r.RemoteAddr, " ", strings.Repeat("x", 100<<10))
	}), testTimeout)
	first, err := fetch(client, "http://"+s.addr)
	if err != nil || !strings.HasPrefix(first, "HTTP/2.0 from 127.0.0.1:") || len(first) < 100<<10 {
		t.Fatalf("%.40q, %v", first, err)
	}
	if second, err := fetch(client, "http://"+s.addr); err != nil || second != first {
		t.Errorf("the second request took another connection: %.40q, %v", second, err)
	}
	if old, err := fetch(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}},
		"http://"+s.addr); err != nil ||
		!strings.HasPrefix(old, "HTTP/1.1 from") {
		t.Errorf("HTTP/1.1: %.40q, %v", old, err)
	}
	s.cancel()
	if err := s.ended(t); err != nil {
		t.Errorf("serve: %v", err)
	}
}

func TestHTTP2IsRefusedUnlessAskedFor(t *testing.T) {
	s := serve(t, listenLoopback(t), hello(), testTimeout)
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	if body, err := fetch(&http.Client{Transport: transport}, "http://"+s.addr); err == nil {
		t.Errorf("it is answered: %q", body)
	}
}

// A drain answers running requests, sends GOAWAY, and ends as soon as the connection is idle. The
// client then needs a new connection, which is refused.
func TestDrainOfHTTP2(t *testing.T) {
	g := newGate()
	s, client := serve2(t, g, testTimeout)
	result := make(chan error, 1)
	go func() {
		body, err := fetch(client, "http://"+s.addr)
		if err == nil && body != "begun, done" {
			err = fmt.Errorf("the body is %q", body)
		}
		result <- err
	}()
	<-g.entered
	s.cancel()
	testkit.Eventually(t, testTimeout, "new connections are refused",
		func() bool { return refused(s.addr) })
	select {
	case err := <-s.done:
		t.Fatalf("Serve returned %v while a request runs", err)
	default:
	}
	close(g.proceed)
	if err := <-result; err != nil {
		t.Errorf("the running request: %v", err)
	}
	if err := s.ended(t); err != nil {
		t.Errorf("serve: %v", err)
	}
}

// Clients send requests as fast as they can, on open connections, while servers stop. No request is
// lost: each is answered, or rejected as too late, so that the client can retry elsewhere.
func TestDrainOfHTTP2LosesNothing(t *testing.T) {
	testkit.NeedLinux(t, "draining the queue of a listener")
	for range 10 {
		s, client := serve2(t, hello(), testTimeout)
		var stopped atomic.Bool
		client.Transport.(*http.Transport).DialContext = func(ctx context.Context, network,
			addr string) (net.Conn, error) {
			if stopped.Load() { // a client retries after a second, when another test may have the port
				return nil, syscall.ECONNREFUSED
			}
			return new(net.Dialer).DialContext(ctx, network, addr)
		}
		failed := make(chan error, 8)
		answered := make(chan struct{}, 1)
		for range cap(failed) {
			go func() {
				for {
					if _, err := fetch(client, "http://"+s.addr); err != nil {
						failed <- err
						return
					}
					select {
					case answered <- struct{}{}:
					default:
					}
				}
			}()
		}
		<-answered
		s.cancel()
		if err := s.ended(t); err != nil {
			t.Errorf("serve: %v", err)
		}
		stopped.Store(true)
		for range cap(failed) {
			if err := <-failed; !errors.Is(err, syscall.ECONNREFUSED) && !isUnsent(err) {
				t.Errorf("a request is lost: %v", err)
			}
		}
	}
}

// isUnsent reports whether Go's client has found a new connection closed, before sending anything.
// It does not retry then, and does not export this error.
func isUnsent(err error) bool {
	return strings.Contains(err.Error(), "client conn could not be established")
}

// An idle HTTP/2 connection does not delay a stop. One that is busy for too long is cut.
func TestStopOfHTTP2IsBounded(t *testing.T) {
	s, client := serve2(t, hello(), time.Hour) // far longer than ended waits
	if _, err := fetch(client, "http://"+s.addr); err != nil {
		t.Fatal(err)
	}
	s.cancel()
	if err := s.ended(t); err != nil {
		t.Errorf("an idle connection: %v", err)
	}
	g := newGate()
	s, client = serve2(t, g, 50*time.Millisecond)
	result := make(chan error, 1)
	go func() {
		_, err := fetch(client, "http://"+s.addr)
		result <- err
	}()
	<-g.entered
	s.cancel()
	if err := s.ended(t); err != nil {
		t.Errorf("a busy connection: %v", err)
	}
	if err := <-result; err == nil {
		t.Error("the answer looks complete")
	}
}
