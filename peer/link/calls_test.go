package link

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit"
)

// callRig is two hosts that call each other, and what the second serves to the first.
type callRig struct {
	from, to *Calls
	server   *http.Server
	member   atomic.Bool  // the first host is a member
	streams  atomic.Int32 // accepted by the server
}

// newCallRig serves handler on one host to another, whose ID is among the members if member says
// so.
func newCallRig(t *testing.T, member bool, handler http.Handler) *callRig {
	t.Helper()
	here := newHost(t)
	there := newHost(t)
	if err := here.Connect(t.Context(),
		peer.AddrInfo{ID: there.ID(), Addrs: there.Addrs()}); err != nil {
		t.Fatal(err)
	}
	r := &callRig{}
	r.member.Store(member)
	open := func(h host.Host) *Calls {
		c := NewCalls(h, func(context.Context) ([]peer.ID, error) {
			if r.member.Load() {
				return []peer.ID{there.ID(), here.ID()}, nil
			}
			return []peer.ID{there.ID()}, nil
		})
		t.Cleanup(func() { _ = c.Close() }) // it returns nil
		return c
	}
	r.from, r.to = open(here), open(there)
	r.server = &http.Server{Handler: handler, ConnState: func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			r.streams.Add(1)
		}
	}}
	served := make(chan error, 1)
	go func() { served <- r.server.Serve(r.to) }()
	t.Cleanup(func() {
		if err := r.server.Close(); err != nil {
			t.Errorf("close server: %v", err)
		}
		if err := <-served; !errors.Is(err, http.ErrServerClosed) {
			t.Errorf("serve: %v", err)
		}
	})
	return r
}

// request is one to the peer that is served.
func (r *callRig) request(ctx context.Context, t *testing.T, body io.Reader) *http.Request {
	t.Helper()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+r.to.host.ID().String()+
		"/path?query", body)
	if err != nil {
		t.Fatal(err)
	}
	return req
}

// A handler that echoes its request line by line shows that neither direction is held back.
func TestCallsStreamBothWaysAndCarryTrailers(t *testing.T) {
	r := newCallRig(t, true, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := http.NewResponseController(w).EnableFullDuplex(); err != nil {
			t.Error(err)
		}
		w.Header().Set("Trailer", "X-End")
		buf := make([]byte, 100)
		for {
			n, err := r.Body.Read(buf)
			_, _ = w.Write([]byte(strings.ToUpper(string(buf[:n]))))
			_ = http.NewResponseController(w).Flush()
			if err != nil {
				break
			}
		}
		w.Header().Set("X-End", r.URL.RequestURI())
	}))
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	body, send := io.Pipe()
	go func() { _, _ = send.Write([]byte("one")) }() // the pipe's reader shows whether it came
	resp, err := r.from.transport.RoundTrip(r.request(ctx, t, body))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	for i, want := range []string{"ONE", "TWO"} {
		if i > 0 {
			if _, err := send.Write([]byte(strings.ToLower(want))); err != nil {
				t.Fatal(err)
			}
		}
		got := make([]byte, len(want))
		if _, err := io.ReadFull(resp.Body, got); err != nil || string(got) != want {
			t.Fatalf("got %q, %v; want %q", got, err, want)
		}
	}
	testkit.Must(t, send.Close())
	if rest, err := io.ReadAll(resp.Body); err != nil || len(rest) > 0 {
		t.Errorf("then %q, %v", rest, err)
	}
	if got := resp.Trailer.Get("X-End"); got != "/path?query" {
		t.Errorf("the trailer is %q", got)
	}
}

func TestCallsEndWithTheirCaller(t *testing.T) {
	begun, ended := make(chan struct{}), make(chan struct{})
	r := newCallRig(t, true, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		close(begun)
		<-r.Context().Done()
		close(ended)
	}))
	ctx, cancel := context.WithCancel(t.Context())
	failed := make(chan error, 1)
	req := r.request(ctx, t, nil)
	go func() {
		_, err := r.from.transport.RoundTrip(req)
		failed <- err
	}()
	<-begun
	cancel()
	if err := <-failed; !errors.Is(err, context.Canceled) {
		t.Errorf("the caller gets %v", err)
	}
	select {
	case <-ended:
	case <-time.After(waitTimeout):
		t.Error("the handler runs on although nobody waits for it")
	}
}

func TestCallsOfStrangersAreRefused(t *testing.T) {
	r := newCallRig(t, false, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("a stranger's request is served")
	}))
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if resp, err := r.from.transport.RoundTrip(r.request(ctx, t, nil)); err == nil {
		resp.Body.Close()
		t.Errorf("a stranger gets status %d", resp.StatusCode)
	} else if ctx.Err() != nil {
		t.Errorf("a stranger waits: %v", err)
	}
}

// Requests that follow each other share a stream. An upload ends it, and so does the removal of the
// calling peer.
func TestCallsReuseStreams(t *testing.T) {
	r := newCallRig(t, true, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, "served")
	}))
	r.from.transport.IdleConnTimeout = waitTimeout // the machine may be slow
	call := func(body io.Reader) error {
		resp, err := r.from.Transport().RoundTrip(r.request(t.Context(), t, body))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		_, err = io.ReadAll(resp.Body)
		return err
	}
	for _, step := range []struct {
		name    string
		body    io.Reader
		streams int32
	}{
		{"the first request", nil, 1},
		{"a body in memory", strings.NewReader("question"), 1},
		{"an upload", io.MultiReader(strings.NewReader("upload")), 1},
		{"the request after an upload", nil, 2},
	} {
		if err := call(step.body); err != nil || r.streams.Load() != step.streams {
			t.Errorf("%s: %d streams so far, %v", step.name, r.streams.Load(), err)
		}
	}
	r.member.Store(false)
	if call(nil) == nil {
		t.Error("a removed peer is served on its earlier stream")
	}
}

func TestCallsReachThePeerItself(t *testing.T) {
	r := newCallRig(t, true, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(w, r.Body)
	}))
	resp, err := r.to.transport.RoundTrip(r.request(t.Context(), t, strings.NewReader("to myself")))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if got, err := io.ReadAll(resp.Body); err != nil || string(got) != "to myself" {
		t.Errorf("got %q, %v", got, err)
	}
}

// Streams that nobody has accepted end with the listener, which waits for them.
func TestCallsEndUnacceptedOnClose(t *testing.T) {
	r := newCallRig(t, true, nil)
	lone := NewCalls(r.from.host, func(context.Context) ([]peer.ID, error) {
		return []peer.ID{r.to.host.ID()}, nil
	})
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet,
		"http://"+r.from.host.ID().String()+"/", nil)
	if err != nil {
		t.Fatal(err)
	}
	failed := make(chan error, 1)
	go func() {
		_, err := r.to.transport.RoundTrip(req)
		failed <- err
	}()
	testkit.Await(t, "the stream has come", func() bool {
		for _, conn := range lone.host.Network().Conns() {
			for _, s := range conn.GetStreams() {
				if s.Protocol() == callProtocol {
					return true
				}
			}
		}
		return false
	})
	if err := lone.Close(); err != nil {
		t.Error(err)
	}
	if err := <-failed; err == nil {
		t.Error("a call that nobody accepted is answered")
	}
	if _, err := lone.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept after Close: %v", err)
	}
}

// The caller waits for the response before it writes its body. A refusal must end that wait.
func TestRefusedCallWithASilentBodyEnds(t *testing.T) {
	r := newCallRig(t, false, http.NotFoundHandler())
	for range 20 {
		body, send := io.Pipe()
		rescue := time.AfterFunc(waitTimeout, func() { _ = send.Close() })
		_, err := r.from.Transport().RoundTrip(r.request(t.Context(), t, body))
		if waited := !rescue.Stop(); waited || err == nil {
			t.Fatalf("got %v; it has waited for the body: %t", err, waited)
		}
	}
}
