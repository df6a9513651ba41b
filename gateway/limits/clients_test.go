package limits

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/testkit"
)

type bounds = gatewayconf.Limits

// withLimits returns options with these limits, and with path limits that fit all paths of the
// tests.
func withLimits(l bounds) *Options {
	l.MaxPathLength, l.MaxPathDepth = 1<<10, 16
	return &Options{Limits: l, Client: byAddress, Stop: context.Background(), OnRefusal: func(Kind) {}}
}

// unlimited returns options that refuse nothing.
func unlimited() *Options { return withLimits(bounds{}) }

// byAddress counts requests by the address in a header.
func byAddress(r *http.Request) (netip.Addr, bool) {
	a, err := netip.ParseAddr(r.Header.Get("From"))
	return a, err == nil
}

func hello() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "hello")
	})
}

// get sends a request to a handler. from is the client's address.
func get(h http.Handler, target, from string, header ...string) *http.Response {
	r := httptest.NewRequest("GET", target, nil)
	r.Header.Set("From", from)
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result()
}

func TestFormOfRequest(t *testing.T) {
	h := unlimited().Clients(hello())
	for _, c := range []struct {
		name, target string
		want         int
	}{
		{"an ordinary one", "/ipfs/x/a", 200},
		{"long", "/ipfs/x?" + strings.Repeat("q", 1<<10), 414},
		{"of the maximum length", "/" + strings.Repeat("q", 1<<10-1), 200},
		{"deep", strings.Repeat("/a", 17), 400},
		{"of the maximum depth", strings.Repeat("/a", 16), 200},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := get(h, c.target, "")
			if got.StatusCode != c.want {
				t.Errorf("status %d, want %d", got.StatusCode, c.want)
			}
			if c.want != 200 && got.Header.Get("Cache-Control") != "no-store" {
				t.Error("a cache may keep the refusal")
			}
		})
	}
}

func TestRateOfAClient(t *testing.T) {
	h := unlimited().clients(newClientTable(1.0/3600, 3, 0), hello())
	for range 3 {
		if got := get(h, "/", "192.0.2.1"); got.StatusCode != 200 {
			t.Fatalf("within the burst: status %d", got.StatusCode)
		}
	}
	if got := get(h, "/", "192.0.2.1"); got.StatusCode != 429 ||
		got.Header.Get("Retry-After") != "3600" {
		t.Errorf("above it: status %d, Retry-After %q", got.StatusCode, got.Header.Get("Retry-After"))
	}
	if got := get(h, "/", "192.0.2.2"); got.StatusCode != 200 {
		t.Errorf("another client: status %d", got.StatusCode)
	}
	for range 10 {
		if got := get(h, "/", "not counted"); got.StatusCode != 200 {
			t.Errorf("not counted: status %d", got.StatusCode)
		}
	}
}

func TestClientsAreForgotten(t *testing.T) {
	table := newClientTable(1.0/3600, 1, 0)
	table.maxIdle = 100
	address := func(n int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(n >> 8), byte(n)}) }
	busy, _, refused := table.enter(netip.MustParseAddr("192.0.2.1"), time.Now(), false)
	if refused != nil {
		t.Fatal(refused)
	}
	for n := range 10_000 {
		v, _, refused := table.enter(address(n), time.Now(), false)
		if refused != nil {
			t.Fatalf("client %d: %v", n, refused)
		}
		table.leave(v)
		if _, _, refused := table.enter(address(n), time.Now(), false); refused == nil {
			t.Fatalf("client %d: a second request passes", n)
		}
	}
	if len(table.known) > 101 {
		t.Errorf("%d clients are remembered", len(table.known))
	}
	if table.known[busy.key] != busy {
		t.Error("one with a request in progress is forgotten")
	}
	table.leave(busy)
}

// serve serves a handler on loopback and returns a connection to it.
func serve(t *testing.T, h http.Handler) net.Conn {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	conn, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// Some proxies send each GET with an empty chunked body. A body that never arrives delays neither
// the response nor the end of the connection.
func TestBodyOfAGet(t *testing.T) {
	for _, c := range []struct {
		name, rest string
		last       bool
	}{
		{"empty and chunked", "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n", false},
		{"small", "Content-Length: 5\r\n\r\nbegun", false},
		{"cut", "Content-Length: 100\r\n\r\nbegun", true},
		{"large", "Content-Length: 1000000\r\n\r\n" + strings.Repeat("x", 100_000), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			conn := serve(t, unlimited().Clients(hello()))
			fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: here\r\n%s", c.rest)
			_ = conn.SetReadDeadline(time.Now().Add(20 * time.Second))
			in := bufio.NewReader(conn)
			res, err := http.ReadResponse(in, nil)
			if err != nil {
				t.Fatal(err)
			}
			if res.StatusCode != 200 || res.Close != c.last {
				t.Errorf("status %d, last on its connection: %v", res.StatusCode, res.Close)
			}
			if !c.last {
				return
			}
			if _, err := io.Copy(io.Discard, in); err != nil {
				t.Errorf("the connection stays: %v", err)
			}
		})
	}
}

// A request with a body ends when its client goes, as others do.
func TestClientWithABodyGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests, pipes := make(chan context.Context, 1), testkit.NewPipes()
		server := &http.Server{Handler: unlimited().Clients(http.HandlerFunc(
			func(_ http.ResponseWriter, r *http.Request) {
				requests <- r.Context()
				<-r.Context().Done()
			}))}
		go server.Serve(pipes)
		defer server.Close()
		conn := pipes.Dial()
		fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: here\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n")
		request := <-requests
		if time.Sleep(2 * drainTimeout); request.Err() != nil {
			t.Error("ended before the client has gone")
		}
		conn.Close()
		if synctest.Wait(); request.Err() == nil {
			t.Error("the request outlives its client")
		}
	})
}

// streams sends data until the reader stops, and reports how it ended.
func streams(ended chan<- error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		block := make([]byte, 1<<20)
		for {
			if _, err := w.Write(block); err != nil {
				ended <- err
				return
			}
		}
	})
}

func TestReaderThatStopsIsCut(t *testing.T) {
	o := unlimited()
	o.MinSendRate, o.MaxReadPause = 1<<20, 100*time.Millisecond
	ended := make(chan error, 1)
	conn := serve(t, o.Clients(streams(ended)))
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: here\r\n\r\n")
	select {
	case err := <-ended:
		if ne, ok := err.(net.Error); !ok || !ne.Timeout() {
			t.Errorf("ended by %v", err)
		}
	case <-time.After(20 * time.Second):
		t.Error("the response goes on")
	}
}

// A reader needs only keep the average pace, however long the download takes.
func TestSteadyReaderIsServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := &slowWriter{ResponseWriter: httptest.NewRecorder(), delay: time.Millisecond}
		// 10 ms for each piece.
		p := &pacedWriter{ResponseWriter: clock, rate: pacedChunk * 100, grace: 20 * time.Millisecond,
			credit: 20 * time.Millisecond}
		for range 200 {
			if _, err := p.Write(make([]byte, pacedChunk)); err != nil {
				t.Fatal(err)
			}
		}
		if p.credit < p.grace/2 {
			t.Errorf("after %s at ten times the pace only %s of %s are left", 200*clock.delay,
				p.credit, p.grace)
		}
		clock.delay = 25 * time.Millisecond // slower than the pace by a factor of 2.5
		for range 2 {
			_, _ = p.Write(make([]byte, pacedChunk))
		}
		if p.credit > 0 {
			t.Errorf("a reader below the pace has %s left", p.credit)
		}
	})
}

// slowWriter delays each write.
type slowWriter struct {
	http.ResponseWriter
	delay time.Duration
}

func (s *slowWriter) Write(b []byte) (int, error) {
	<-time.After(s.delay)
	return len(b), nil
}
