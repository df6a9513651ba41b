package proxytest

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/proxy"
)

// Timeout is the timeout of requests in tests. It is long enough for a busy machine.
const Timeout = 20 * time.Second

// Server is a running server.
type Server struct {
	URL  string
	Addr string
}

// Serve runs a server of the private APIs on a listener until the test ends.
func Serve(t testing.TB, l net.Listener, handler http.Handler, grace time.Duration) *Server {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{URL: "http://" + l.Addr().String(), Addr: l.Addr().String()}
	server := proxy.NewServer(l, nil, handler, grace, httpserver.StallOptions{Timeout: time.Minute},
		slog.New(slog.DiscardHandler))
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		if err := server.Serve(ctx); err != nil {
			t.Errorf("serve: %v", err)
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-stopped
	})
	return s
}

// Listen opens a port on loopback.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// Reply is a response with its whole body, so that its trailers are available.
type Reply struct {
	*http.Response
	Text string
}

// KuboError is an error in the format of the RPC API.
type KuboError struct {
	Message string
	Code    int
	Type    string
}

// Do sends a request on a new connection. header has pairs of names and values.
func Do(t testing.TB, method, target string, body io.Reader, header ...string) Reply {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		t.Fatalf("%s %s: %v", method, target, err)
	}
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	transport := &http.Transport{DisableKeepAlives: true}
	res, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatalf("%s %s: %v", method, target, err)
	}
	defer res.Body.Close()
	data, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatalf("read the answer of %s %s: %v", method, target, err)
	}
	return Reply{res, string(data)}
}

// Decode decodes the response from JSON.
func (r Reply) Decode(t testing.TB, into any) {
	t.Helper()
	if err := json.Unmarshal([]byte(r.Text), into); err != nil {
		t.Fatalf("decode %q: %v", r.Text, err)
	}
}

// Command returns the URL of an RPC command. options has pairs of names and values.
func (s *Server) Command(name string, args []string, options ...string) string {
	query := url.Values{"arg": args}
	for pair := range slices.Chunk(options, 2) {
		query.Add(pair[0], pair[1])
	}
	return s.URL + "/api/v0/" + name + "?" + query.Encode()
}
