package streamrpc_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/streamrpc"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/sim"
)

const testProtocol = "/test/1"

// countingHost counts the streams that it opens. It can refuse them, and hold up their writes.
type countingHost struct {
	host.Host
	opened  atomic.Int64
	refusal error
	delay   time.Duration // of each new stream
	// beforeWrite, unless nil, is called with the size of each write.
	beforeWrite func(bytes int)
}

func (h *countingHost) NewStream(ctx context.Context, to peer.ID,
	ids ...protocol.ID) (network.Stream, error) {
	if h.refusal != nil {
		return nil, h.refusal
	}
	h.opened.Add(1)
	if h.delay > 0 && !syncs.Sleep(ctx, h.delay) {
		return nil, ctx.Err()
	}
	s, err := h.Host.NewStream(ctx, to, ids...)
	if err != nil || h.beforeWrite == nil {
		return s, err
	}
	return slowStream{s, h.beforeWrite}, nil
}

type slowStream struct {
	network.Stream
	beforeWrite func(int)
}

func (s slowStream) Write(p []byte) (int, error) {
	s.beforeWrite(len(p))
	return s.Stream.Write(p)
}

// side is one peer with a method and a feed.
type side struct {
	*streamrpc.Endpoint
	method *streamrpc.Method[string, string]
	feed   *streamrpc.Feed[string]
}

// rig is a caller and a server on a simulated network. A test sets its handlers before its calls.
type rig struct {
	net            *sim.Network
	host           *countingHost // of the caller
	serverHost     *sim.Host
	caller, server side

	handle func(context.Context, string) (string, error)
	write  func(context.Context, io.Writer) error
}

// withRig runs a test in virtual time. The method echoes its request.
func withRig(t *testing.T, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{net: sim.NewTestNetwork(t),
			handle: func(_ context.Context, in string) (string, error) { return in, nil }}
		r.host, r.serverHost = &countingHost{Host: r.net.TestHost(t)}, r.net.TestHost(t)
		r.caller, r.server = r.open(t, r.host), r.open(t, r.serverHost)
		test(t, r)
	})
}

func (r *rig) open(t *testing.T, h host.Host) side {
	text := streamrpc.Codec[string]{Append: streamrpc.AppendBytes[string],
		Read: func(f *streamrpc.Fields) string { return f.Text("text", streamrpc.MaxMessage) }}
	s := side{Endpoint: streamrpc.NewEndpoint(t.Context(), h, testProtocol)}
	s.method = streamrpc.NewMethod(s.Endpoint, "method", text, text,
		func(ctx context.Context, from peer.ID, in string) (string, error) {
			if from != r.host.ID() {
				t.Errorf("a call comes from %s", from)
			}
			return r.handle(ctx, in)
		})
	s.feed = streamrpc.NewFeed(s.Endpoint, "feed", text, time.Minute,
		func(ctx context.Context, _ string, w io.Writer) error { return r.write(ctx, w) })
	s.Listen()
	t.Cleanup(s.Close)
	return s
}

func (r *rig) call(ctx context.Context, in string) (string, error) {
	return r.caller.method.Call(ctx, r.serverHost.ID(), in)
}

func (r *rig) mustCall(t *testing.T, in string) {
	t.Helper()
	if got, err := r.call(t.Context(), in); got != in {
		t.Errorf("a call of %d bytes got %d, %v", len(in), len(got), err)
	}
}

// start makes a call in the background, and returns when it can get no further for now.
func (r *rig) start(ctx context.Context, in string) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := r.call(ctx, in)
		result <- err
	}()
	pass(10 * time.Millisecond)
	return result
}

const slowOpenings = 100

// startSlowOpenings starts more calls than may open a stream at once. Each stream takes a minute.
func (r *rig) startSlowOpenings(ctx context.Context) {
	r.host.delay = time.Minute
	for range slowOpenings {
		r.start(ctx, "")
	}
}

// pass lets virtual time pass.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestConcurrentCallsShareAStream(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.mustCall(t, "")
		var running, most atomic.Int64
		r.handle = func(_ context.Context, in string) (string, error) {
			most.Store(max(most.Load(), running.Add(1)))
			defer running.Add(-1)
			<-time.After(time.Second / time.Duration(len(in))) // later calls finish first
			return in, nil
		}
		var calls sync.WaitGroup
		for i := range 5000 {
			calls.Go(func() { r.mustCall(t, fmt.Sprint(i)) })
		}
		calls.Wait()
		if r.host.opened.Load() != 1 || most.Load() < 4000 || most.Load() > 4096 {
			t.Errorf("%d streams, and %d handlers at once", r.host.opened.Load(), most.Load())
		}
	})
}

// A connection resets new streams while 256 others wait to be accepted.
func TestBurstOpensFewStreams(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		testkit.Connect(t, r.host, r.serverHost)
		r.host.delay = time.Second
		for _, when := range []string{"at first", "after a pause"} {
			var calls sync.WaitGroup
			for i := range 500 {
				calls.Go(func() { r.mustCall(t, fmt.Sprint(i)) })
			}
			calls.Wait()
			if opened := r.host.opened.Swap(0); opened == 0 || opened > 32 {
				t.Errorf("%s: %d streams were opened", when, opened)
			}
			pass(time.Minute)
		}
	})
}

// A call that waits for others to open a stream ends with its own context, and not with theirs.
func TestWaitForANewStream(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		testkit.Connect(t, r.host, r.serverHost)
		others, cancelOthers := context.WithCancel(t.Context())
		r.startSlowOpenings(others)
		own, cancel := context.WithCancel(t.Context())
		cancelled, patient := r.start(own, ""), r.start(t.Context(), "")
		cancel()
		began := time.Now()
		if err := <-cancelled; !errors.Is(err, streamrpc.ErrNotDelivered) || time.Since(began) > 0 {
			t.Errorf("the cancelled call, after %s: %v", time.Since(began), err)
		}
		cancelOthers()
		if err := <-patient; err != nil {
			t.Errorf("the remaining call: %v", err)
		}
	})
}

// A call that may not dial must fail at once, although many others are dialling.
func TestNoWaitBehindDials(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.net.SetLink(r.host.ID(), r.serverHost.ID(), sim.Link{Blocked: true})
		r.net.Disconnect(r.host.ID(), r.serverHost.ID())
		r.startSlowOpenings(t.Context())
		if opened := r.host.opened.Load(); opened != slowOpenings {
			t.Errorf("%d of %d calls have reached the host", opened, slowOpenings)
		}
	})
}

func TestCloseEndsTheWaitForANewStream(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		testkit.Connect(t, r.host, r.serverHost)
		r.startSlowOpenings(t.Context())
		waiting, began := r.start(t.Context(), ""), time.Now()
		r.caller.Close()
		if err := <-waiting; !errors.Is(err, streamrpc.ErrNotDelivered) || time.Since(began) > 0 {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestErrorsKeepTheirKind(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		for _, sent := range []error{errors.New("plain"), fmt.Errorf("write: %w", syscall.ENOSPC),
			httperr.With(http.StatusNotFound, errors.New("no such pin")),
			fmt.Errorf("another call: %w", streamrpc.ErrNotDelivered)} {
			r.handle = func(context.Context, string) (string, error) { return "", sent }
			_, got := r.call(t.Context(), "")
			if httperr.Pack(got) != httperr.Pack(sent) || errors.Is(got, streamrpc.ErrNotDelivered) {
				t.Errorf("got %+v, want %+v", httperr.Pack(got), httperr.Pack(sent))
			}
		}
	})
}

// ErrNotDelivered comes if the handler has certainly not run, and never if it has.
func TestOutcomeOfAFailedCall(t *testing.T) {
	disconnect := func(r *rig) { r.net.Disconnect(r.host.ID(), r.serverHost.ID()) }
	for name, c := range map[string]struct {
		before, during func(*rig)
		request        string
		want           error
	}{
		"the peer is down": {want: streamrpc.ErrNotDelivered,
			before: func(r *rig) { _ = r.serverHost.Close() }},
		"the caller is closed": {want: streamrpc.ErrNotDelivered, before: func(r *rig) { r.caller.Close() }},
		"the request is too large": {want: streamrpc.ErrNotDelivered,
			request: strings.Repeat("x", streamrpc.MaxMessage)},
		"the peer lacks the method": {want: streamrpc.ErrNotDelivered, before: func(r *rig) {
			r.caller.method = streamrpc.NewMethod(r.caller.Endpoint, "later", streamrpc.JSON[string](),
				streamrpc.JSON[string](), nil)
		}},
		"the stream breaks before the write": {want: streamrpc.ErrNotDelivered, during: disconnect,
			before: func(r *rig) {
				r.host.beforeWrite = func(int) { <-time.After(time.Second) }
				r.start(context.Background(), "an earlier call")
			}},
		"the stream breaks after it": {want: streamrpc.ErrLost, during: disconnect},
		"the caller closes after it": {want: streamrpc.ErrLost, during: func(r *rig) { r.caller.Close() }},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(t *testing.T, r *rig) {
				var ran atomic.Bool
				r.handle = func(ctx context.Context, _ string) (string, error) {
					ran.Store(true)
					<-ctx.Done()
					return "", ctx.Err()
				}
				if c.before != nil {
					c.before(r)
				}
				result := r.start(t.Context(), c.request)
				if c.during != nil {
					c.during(r)
				}
				err := <-result
				pass(time.Minute)
				if !errors.Is(err, c.want) || ran.Load() == errors.Is(err, streamrpc.ErrNotDelivered) {
					t.Errorf("got %v, want %v; the handler has run: %t", err, c.want, ran.Load())
				}
			})
		})
	}
}

func TestCancellationReachesOnlyItsHandler(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		cancelled := make(chan string, 2)
		r.handle = func(ctx context.Context, in string) (string, error) {
			<-ctx.Done()
			cancelled <- in
			return "", nil
		}
		ctx, cancel := context.WithCancel(t.Context())
		first := r.start(ctx, "first")
		r.start(t.Context(), "second")
		cancel()
		if err := <-first; !errors.Is(err, context.Canceled) ||
			errors.Is(err, streamrpc.ErrNotDelivered) {
			t.Errorf("the cancelled call ended with %v", err)
		}
		if pass(time.Second); len(cancelled) != 1 || <-cancelled != "first" {
			t.Error("the first handler was not the only one to be cancelled")
		}
	})
}

// A call that finishes soon after its caller has left costs no further message.
func TestLateReplyNeedsNoCancellation(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		var writes atomic.Int64
		r.host.beforeWrite = func(int) { writes.Add(1) }
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err := r.call(ctx, "")
		if pass(time.Minute); !errors.Is(err, context.DeadlineExceeded) || writes.Load() != 1 {
			t.Errorf("%d writes, %v", writes.Load(), err)
		}
	})
}

func TestCloseWaitsForHandlersAndSendsTheirReplies(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		var finished atomic.Bool
		r.mustCall(t, "")
		r.handle = func(ctx context.Context, in string) (string, error) {
			<-ctx.Done()
			<-time.After(time.Minute)
			finished.Store(true)
			return in, nil
		}
		running := r.start(t.Context(), "")
		var closing sync.WaitGroup
		closing.Go(func() {
			if r.server.Close(); !finished.Load() {
				t.Error("Close returned before the handler")
			}
		})
		synctest.Wait()
		if _, err := r.call(t.Context(), ""); !errors.Is(err, streamrpc.ErrNotDelivered) {
			t.Errorf("a call during Close: %v", err)
		}
		closing.Wait()
		if err := <-running; err != nil {
			t.Errorf("the reply was lost: %v", err)
		}
	})
}

func TestCallAfterARestart(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.mustCall(t, "before")
		r.server.Close()
		r.server = r.open(t, r.serverHost)
		pass(10 * time.Millisecond)
		r.mustCall(t, "after")
	})
}

// The host decides about a peer that has stopped responding, although its stream is still open.
func TestFrozenPeerIsLeftToTheHost(t *testing.T) {
	for name, replied := range map[string]bool{"it has answered": true, "it never has": false} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(t *testing.T, r *rig) {
				noticed := 300 * time.Millisecond
				if replied {
					r.mustCall(t, "")
					noticed = 3 * time.Second
				}
				r.net.SetLink(r.serverHost.ID(), r.host.ID(), sim.Link{Blocked: true})
				waiting := r.start(t.Context(), "")
				pass(noticed)
				r.host.refusal = errors.New("it is silent")
				if _, err := r.call(t.Context(), ""); !errors.Is(err, r.host.refusal) {
					t.Errorf("a call to the frozen peer: %v", err)
				}
				r.net.SetLink(r.serverHost.ID(), r.host.ID(), sim.Link{})
				if err := <-waiting; err != nil {
					t.Errorf("the earlier call did not survive: %v", err)
				}
			})
		})
	}
}

func TestLargeRequestHoldsUpNoSmallOne(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.host.beforeWrite = func(bytes int) {
			<-time.After(time.Duration(bytes) * 10 * time.Microsecond)
		}
		r.mustCall(t, "")
		large := r.start(t.Context(), strings.Repeat("x", 4<<20)) // takes 40 seconds
		began := time.Now()
		if r.mustCall(t, "small"); time.Since(began) > time.Second {
			t.Errorf("the small call took %s", time.Since(began))
		}
		if err := <-large; err != nil {
			t.Error(err)
		}
	})
}
