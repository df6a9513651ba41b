package httpserver

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// When a client sends its next request on an open connection, it may not know yet that the server
// is draining.
func TestDrainAnswersTheNextRequestOnAnIdleConnection(t *testing.T) {
	for range 50 {
		l := watch(t)
		s := serve(t, l, hello(), testTimeout)
		c := dial(t, s.addr)
		if last, err := c.request(); err != nil || last {
			t.Fatalf("the first request: last %t, %v", last, err)
		}
		s.cancel()
		<-l.ending
		if last, err := c.request(); err != nil || !last {
			t.Fatalf("the request while the server drains: last %t, %v", last, err)
		}
		if err := c.closed(); err != nil {
			t.Error(err)
		}
		if err := s.ended(t); err != nil {
			t.Errorf("serve: %v", err)
		}
	}
}

// The kernel has established these connections, so their clients expect a response.
func TestDrainAnswersConnectionsThatWaitToBeAccepted(t *testing.T) {
	testkit.NeedLinux(t, "draining the queue of a listener")
	l := watch(t)
	accept := make(chan struct{})
	l.accept = accept
	s := serve(t, l, hello(), testTimeout)
	clients := make([]*client, 50)
	for i := range clients {
		clients[i] = dial(t, s.addr)
		if err := clients[i].send(); err != nil {
			t.Fatal(err)
		}
	}
	s.cancel()
	<-l.ending
	close(accept)
	for i, c := range clients {
		if last, err := c.receive(); err != nil || !last {
			t.Errorf("connection %d: last %t, %v", i, last, err)
		}
	}
	if err := s.ended(t); err != nil {
		t.Errorf("serve: %v", err)
	}
	if !refused(s.addr) {
		t.Error("the port is still open")
	}
}

// Clients connect and send requests as fast as they can while servers stop. Each request is
// answered or refused.
func TestDrainAnswersOrRefuses(t *testing.T) {
	testkit.NeedLinux(t, "draining the queue of a listener")
	var rounds sync.WaitGroup
	for range 8 {
		s, asked := serve(t, watch(t), hello(), testTimeout), make(chan error)
		rounds.Go(func() {
			for range 2 {
				rounds.Go(func() { requestUntilRefused(s.addr, asked) })
			}
			answered, refused := 0, 0
			for refused < 2 {
				switch err := <-asked; {
				case errors.Is(err, syscall.ECONNREFUSED):
					refused++
				case err != nil:
					t.Errorf("a request is lost: %v", err)
				default:
					answered++
				}
				if answered == 20 {
					s.cancel()
				}
			}
			if err := <-s.done; err != nil {
				t.Errorf("serve: %v", err)
			}
		})
	}
	rounds.Wait()
}

// requestUntilRefused sends requests on one connection after the other, until one is refused. It
// reports each result.
func requestUntilRefused(addr string, asked chan<- error) {
	for {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			_, err = (&client{conn, bufio.NewReader(conn)}).request()
			_ = conn.Close() // the whole response has been read
		}
		asked <- err
		if errors.Is(err, syscall.ECONNREFUSED) {
			return
		}
	}
}

// stopTakes stops the server and returns the duration by the test's clock.
func stopTakes(t *testing.T, s *serving, meanwhile func()) time.Duration {
	t.Helper()
	began := time.Now()
	s.cancel()
	meanwhile()
	if err := <-s.done; err != nil {
		t.Errorf("serve: %v", err)
	}
	return time.Since(began)
}

func TestDrainTakesNoLongerThanItsConnections(t *testing.T) {
	nothing := func(*testing.T, *testkit.Pipes) func() { return func() {} }
	kept := func(t *testing.T, l *testkit.Pipes) *client {
		c := dialPipe(l)
		if last, err := c.request(); err != nil || last {
			t.Errorf("the first request: last %t, %v", last, err)
		}
		return c
	}
	for _, test := range []struct {
		name  string
		begin func(*testing.T, *testkit.Pipes) (meanwhile func())
		least time.Duration
	}{
		{"no connection", nothing, 0},
		{"one that the client closes", func(t *testing.T, l *testkit.Pipes) func() {
			c := kept(t, l)
			return func() { _ = c.Close() }
		}, 0},
		{"one that stays idle", func(t *testing.T, l *testkit.Pipes) func() {
			c := kept(t, l)
			return func() {
				if err := c.closed(); err != nil {
					t.Error(err)
				}
			}
		}, drainIdleTimeout},
		{"one that has been idle for long", func(t *testing.T, l *testkit.Pipes) func() {
			c := kept(t, l)
			time.Sleep(time.Minute) // by the test's clock
			return func() { _, _ = c.closed(), c.Close() }
		}, drainIdleTimeout},
		{"one on which nothing was ever asked", func(t *testing.T, l *testkit.Pipes) func() {
			c := dialPipe(l)
			return func() { _, _ = c.closed(), c.Close() }
		}, drainNewTimeout},
		{"one that has been unused for long", func(t *testing.T, l *testkit.Pipes) func() {
			c := dialPipe(l)
			time.Sleep(drainNewTimeout)
			return func() { _, _ = c.closed(), c.Close() }
		}, drainIdleTimeout},
		{"one with a late first request", func(t *testing.T, l *testkit.Pipes) func() {
			c := dialPipe(l)
			return func() {
				time.Sleep(drainNewTimeout / 2)
				if last, err := c.request(); err != nil || !last {
					t.Errorf("the first request: last %t, %v", last, err)
				}
			}
		}, drainNewTimeout / 2},
		{"one with a last request", func(t *testing.T, l *testkit.Pipes) func() {
			c := kept(t, l)
			return func() {
				time.Sleep(drainIdleTimeout / 2)
				if last, err := c.request(); err != nil || !last {
					t.Errorf("the last request: last %t, %v", last, err)
				}
			}
		}, drainIdleTimeout / 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := testkit.NewPipes()
				s := serve(t, l, hello(), testTimeout)
				took := stopTakes(t, s, test.begin(t, l))
				if took < test.least || took > test.least+drainStep {
					t.Errorf("stopped after %s, want %s", took, test.least)
				}
			})
		})
	}
}

// The response to a request from before the drain could not announce the end of its connection.
func TestDrainLingersAfterALongRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, g := testkit.NewPipes(), newGate()
		s := serve(t, l, g, testTimeout)
		c := dialPipe(l)
		received := make(chan error, 1)
		var last bool
		if err := c.send(); err != nil {
			t.Fatal(err)
		}
		go func() {
			var err error
			last, err = c.receive()
			received <- err
		}()
		<-g.entered
		took := stopTakes(t, s, func() {
			time.Sleep(time.Second)
			close(g.proceed)
			if err := <-received; err != nil || last {
				t.Fatalf("the request from before: last %t, %v", last, err)
			}
			time.Sleep(drainIdleTimeout / 2)
			if last, err := c.request(); err != nil || !last {
				t.Errorf("the next one: last %t, %v", last, err)
			}
		})
		if want := time.Second + drainIdleTimeout/2; took < want || took > want+drainStep {
			t.Errorf("stopped after %s, want %s", took, want)
		}
	})
}

// A request that outlasts the grace period is cut. Later output of its handler does not make the
// response look complete.
func TestDrainIsBoundedByTheGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, entered := testkit.NewPipes(), make(chan struct{})
		s := serve(t, l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			out := http.NewResponseController(w)
			if err := out.Flush(); err != nil {
				t.Errorf("the beginning: %v", err)
			}
			close(entered)
			<-r.Context().Done()
			_, _ = io.WriteString(w, "the rest") // goes into a buffer
			if err := out.Flush(); err == nil {
				t.Error("the request is cut while its connection is open")
			}
		}), time.Second)
		c := dialPipe(l)
		if err := c.send(); err != nil {
			t.Fatal(err)
		}
		received := make(chan error, 1)
		go func() {
			_, err := c.receive()
			received <- err
		}()
		<-entered
		if took := stopTakes(t, s, func() {}); took != time.Second {
			t.Errorf("stopped after %s, want the grace of 1s", took)
		}
		if err := <-received; err == nil {
			t.Error("the answer looks complete")
		}
	})
}

// A temporary lack of file descriptors during the stop must not lose the waiting connections.
func TestListenerGoesOnAfterOtherErrors(t *testing.T) {
	inner := &failing{TCPListener: listenLoopback(t),
		errs: []error{&net.OpError{Op: "accept", Err: os.NewSyscallError("accept", syscall.EMFILE)}}}
	l := listener{inner}
	dial(t, inner.Addr().String())
	if err := l.end(); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Accept(); !errors.Is(err, syscall.EMFILE) {
		t.Errorf("the error is %v", err)
	}
	conn, err := l.Accept()
	if err != nil {
		t.Fatalf("the connection that waits: %v", err)
	}
	_ = conn.Close()
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("nobody waits any more: %v", err)
	}
}

// failing returns errors from its first calls of Accept.
type failing struct {
	*net.TCPListener
	errs []error
}

func (f *failing) Accept() (net.Conn, error) {
	if len(f.errs) > 0 {
		err := f.errs[0]
		f.errs = f.errs[1:]
		return nil, err
	}
	return f.TCPListener.Accept()
}
