package httpserver

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// testTimeout is the timeout for events that should happen at once.
const testTimeout = 20 * time.Second

func newServer(l net.Listener, handler http.Handler, grace time.Duration) *Server {
	return newServerWith(l, Options{Handler: handler, Grace: grace})
}

func newServerWith(l net.Listener, o Options) *Server {
	o.Name, o.Logger = "pages", slog.New(slog.DiscardHandler)
	return New(l, o)
}

// serving is a running server.
type serving struct {
	*Server
	addr   string
	cancel context.CancelFunc
	done   chan error
}

// serve starts a server that ends with the test.
func serve(t testing.TB, l net.Listener, handler http.Handler, grace time.Duration) *serving {
	t.Helper()
	return serveOn(t, l, Options{Handler: handler, Grace: grace})
}

func serveOn(t testing.TB, l net.Listener, o Options) *serving {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	s := &serving{Server: newServerWith(l, o), addr: l.Addr().String(), cancel: cancel,
		done: make(chan error, 1)}
	go func() { s.done <- s.Serve(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func (s *serving) ended(t testing.TB) error {
	t.Helper()
	select {
	case err := <-s.done:
		return err
	case <-time.After(testTimeout):
		t.Fatal("Serve does not return")
		return nil
	}
}

func listenLoopback(t testing.TB) *net.TCPListener {
	t.Helper()
	l, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l.(*net.TCPListener)
}

// watched is a listener that reports when it is told to end, and can keep connections waiting until
// then.
type watched struct {
	*net.TCPListener
	ending chan struct{}
	accept <-chan struct{} // closed when connections may be accepted
	once   sync.Once
}

func watch(t *testing.T) *watched {
	open := make(chan struct{})
	close(open)
	return &watched{TCPListener: listenLoopback(t), ending: make(chan struct{}), accept: open}
}

func (w *watched) Accept() (net.Conn, error) {
	<-w.accept
	return w.TCPListener.Accept()
}

func (w *watched) SetDeadline(at time.Time) error {
	defer w.once.Do(func() { close(w.ending) })
	return w.TCPListener.SetDeadline(at)
}

func (w *watched) Close() error {
	defer w.once.Do(func() { close(w.ending) })
	return w.TCPListener.Close()
}

// client speaks HTTP on one connection and never retries.
type client struct {
	net.Conn
	in *bufio.Reader
}

func dial(t testing.TB, addr string) *client {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return newClient(conn)
}

func newClient(conn net.Conn) *client { return &client{conn, bufio.NewReader(conn)} }

func (c *client) send() error {
	_, err := io.WriteString(c, "POST / HTTP/1.1\r\nHost: here\r\nContent-Length: 0\r\n\r\n")
	return err
}

// receive reads one answer and reports whether it announces the end of the connection.
func (c *client) receive() (last bool, err error) {
	res, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return false, err
	}
	if _, err := io.Copy(io.Discard, res.Body); err != nil {
		return false, err
	}
	if res.StatusCode != http.StatusOK {
		return false, errors.New(res.Status)
	}
	return res.Close, nil
}

func (c *client) request() (last bool, err error) {
	if err := c.send(); err != nil {
		return false, err
	}
	return c.receive()
}

// closed returns nil when the server has closed the connection, without a reset.
func (c *client) closed() error {
	switch b, err := c.in.ReadByte(); {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return fmt.Errorf("closed with %w", err)
	default:
		return fmt.Errorf("got %q where the end was expected", b)
	}
}

func hello() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "hello")
	})
}

func dialPipe(listener *testkit.Pipes) *client {
	conn := listener.Dial()
	return &client{conn, bufio.NewReader(conn)}
}
