package balancer

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/test/testkit"
)

// server stands for a peer. It responds with its name, unless it has a handler.
type server struct {
	*httptest.Server
	unready atomic.Bool
}

func newServer(t *testing.T, name string, handler http.HandlerFunc) *server {
	s := new(server)
	if handler == nil {
		handler = func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body) // the test checks the echo
			io.WriteString(w, name+string(body))
		}
	}
	s.Server = httptest.NewServer(httpserver.Health(func() error {
		if s.unready.Load() {
			return io.EOF
		}
		return nil
	}, handler))
	t.Cleanup(s.Close)
	return s
}

// start runs a balancer until the test ends, and returns its URL.
func start(t *testing.T, servers ...*server) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	var addrs []string
	for _, s := range servers {
		addrs = append(addrs, s.Listener.Addr().String())
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- Serve(ctx, l, addrs) }()
	t.Cleanup(func() {
		cancel()
		testkit.Must(t, <-ended)
	})
	return "http://" + l.Addr().String()
}

// post returns the body of the response, or its status if that is not 200.
func post(t *testing.T, url, body string) string {
	t.Helper()
	resp, err := http.Post(url, "text/plain", strings.NewReader(body))
	testkit.Must(t, err)
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	testkit.Must(t, err)
	if resp.StatusCode != http.StatusOK {
		return fmt.Sprint(resp.StatusCode)
	}
	return string(got)
}

func TestChoiceOfPeers(t *testing.T) {
	a, b, c := newServer(t, "a", nil), newServer(t, "b", nil), newServer(t, "c", nil)
	url := start(t, a, b, c)
	sixRequests := func() string {
		var names []string
		for range 6 {
			names = append(names, post(t, url, "."))
		}
		slices.Sort(names)
		return strings.Join(names, "")
	}
	await := func(want string) {
		t.Helper()
		testkit.Eventually(t, time.Minute, "the responses "+want,
			func() bool { return sixRequests() == want })
	}
	await("a.a.b.b.c.c.")
	b.unready.Store(true)
	await("a.a.a.c.c.c.")
	c.Close()
	if got := sixRequests(); got != "a.a.a.a.a.a." {
		t.Errorf("right after the end of c: got %s, want all responses from a", got)
	}
	a.Close()
	await("b.b.b.b.b.b.") // an unready peer is better than none
	b.Close()
	await("502502502502502502")
}

// A request that has reached a peer may have had its effect.
func TestNoRequestIsRepeated(t *testing.T) {
	var requests atomic.Int32
	abort := func(http.ResponseWriter, *http.Request) {
		if requests.Add(1) > 2 { // the first two would leave idle connections
			panic(http.ErrAbortHandler)
		}
	}
	url := start(t, newServer(t, "", abort), newServer(t, "", abort))
	for _, want := range []int{http.StatusOK, http.StatusOK, http.StatusBadGateway} {
		resp, err := http.Get(url)
		testkit.Must(t, err)
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("got the status %d, want %d", resp.StatusCode, want)
		}
	}
	if got := requests.Load(); got != 3 {
		t.Errorf("the peers got %d requests, want 3", got)
	}
}

func TestRequestIsPassedOn(t *testing.T) {
	url := start(t, newServer(t, "", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s %s %q %q %q", r.Host, r.RequestURI, r.Header["X-Forwarded-For"],
			r.Header["X-Forwarded-Proto"], r.Header["Accept-Encoding"])
	}))
	conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
	testkit.Must(t, err)
	defer conn.Close()
	fmt.Fprint(conn, "GET //a%2Fb/../c?arg=1;2&bad=%zz HTTP/1.1\r\nHost: Site.test:5001\r\n"+
		"X-Forwarded-For: 192.0.2.1\r\nX-Forwarded-Proto: https\r\n\r\n")
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	testkit.Must(t, err)
	got, err := io.ReadAll(resp.Body)
	const want = `Site.test:5001 //a%2Fb/../c?arg=1;2&bad=%zz ["192.0.2.1" "127.0.0.1"] ["https"] []`
	if string(got) != want || err != nil {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}

// The client sends each line only after the echo of the previous one.
func TestFullDuplex(t *testing.T) {
	url := start(t, newServer(t, "", func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = control.EnableFullDuplex() // without it, no echo arrives
		for lines := bufio.NewScanner(r.Body); control.Flush() == nil && lines.Scan(); {
			fmt.Fprintln(w, lines.Text())
		}
	}))
	body, send := io.Pipe()
	defer send.Close()
	client := http.Client{Timeout: time.Minute}
	resp, err := client.Post(url, "text/plain", body)
	testkit.Must(t, err)
	defer resp.Body.Close()
	echoes := bufio.NewReader(resp.Body)
	for _, line := range []string{"one\n", "two\n"} {
		io.WriteString(send, line)
		if got, err := echoes.ReadString('\n'); got != line {
			t.Fatalf("got %q, %v, want %q", got, err, line)
		}
	}
}
