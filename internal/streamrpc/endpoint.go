package streamrpc

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// largeRequest is the size in bytes above which a request uses a second stream to its peer. The
	// connection interleaves its streams, so small calls do not wait behind large ones.
	largeRequest = 64 << 10
	// flushTimeout is how long Close tries to send the last replies.
	flushTimeout = time.Second
)

// Endpoint serves the methods and feeds of one protocol, and calls those of other peers. After
// Listen, any goroutine may use it.
type Endpoint struct {
	host     host.Host
	protocol protocol.ID
	// handlers has the handler of each method and feed, by name. It does not change after Listen.
	handlers  map[string]handler
	listening bool

	// ctx is the context of the handlers and of the outgoing streams. Close cancels it at once.
	ctx    context.Context
	cancel context.CancelFunc
	// drained is cancelled by Close when all handlers have returned.
	drained context.Context
	drain   context.CancelFunc
	// flushing is the context of the incoming streams. Close cancels it when their last replies are
	// sent, or after flushTimeout.
	flushing context.Context
	abort    context.CancelFunc

	// running tracks the goroutines of the handlers, so that Close can wait for them.
	running syncs.Gate
	// streams tracks the goroutines that read and write streams, so that Close can wait for them.
	streams syncs.Gate

	mu      sync.Mutex
	clients map[route]*client // the streams that take new calls
}

// route is the key that selects a call's persistent stream: the other peer, and whether the request
// is large.
type route struct {
	to peer.ID
	// large is set for requests above largeRequest, which have a stream of their own.
	large bool
}

// NewEndpoint returns an endpoint whose handlers get the values of ctx. The caller adds its methods
// and feeds, and then calls Listen and, in the end, Close.
func NewEndpoint(ctx context.Context, h host.Host, id protocol.ID) *Endpoint {
	e := &Endpoint{host: h, protocol: id, handlers: make(map[string]handler),
		clients: make(map[route]*client)}
	e.ctx, e.cancel = context.WithCancel(context.WithoutCancel(ctx))
	e.drained, e.drain = context.WithCancel(context.Background())
	e.flushing, e.abort = context.WithCancel(context.Background())
	return e
}

// Listen starts to serve other peers. An endpoint that only makes calls needs no Listen, and may
// share its host and its protocol with one that listens.
func (e *Endpoint) Listen() {
	e.listening = true
	e.host.SetStreamHandler(e.protocol, e.serve)
}

// Close fails this peer's calls, and refuses new calls of others. It cancels the running handlers,
// waits for them, and sends their replies. It may be called twice.
func (e *Endpoint) Close() {
	if e.listening {
		e.host.RemoveStreamHandler(e.protocol)
	}
	e.running.Shut()
	e.cancel()
	e.running.Close()
	e.drain()
	late := time.AfterFunc(flushTimeout, e.abort)
	defer late.Stop()
	e.streams.Close()
	e.abort()
}

// begin sends a call, whose body has the method's name and the request. All errors wrap
// ErrNotDelivered.
func (e *Endpoint) begin(ctx context.Context, to peer.ID, body []byte) (*call, error) {
	switch {
	case ctx.Err() != nil:
		return nil, notDelivered(ctx.Err())
	case e.ctx.Err() != nil:
		return nil, notDelivered(errClosed)
	case len(body) > MaxMessage:
		return nil, notDelivered(errTooLarge(len(body)))
	}
	r := route{to, len(body) > largeRequest}
	c, _ := e.clientFor(r, nil)
	if c == nil {
		stream, err := e.host.NewStream(ctx, to, e.protocol)
		if err != nil {
			return nil, notDelivered(err)
		}
		var used bool
		if c, used = e.clientFor(r, stream); !used {
			_ = stream.Reset()
		}
	}
	if c == nil {
		return nil, notDelivered(errClosed)
	}
	return c.begin(ctx, body)
}

// clientFor returns the client of a route's persistent stream, reserved for one call. If the route
// has no usable stream, the argument opened becomes its persistent stream, and used is true. The
// client is nil if there is neither a usable nor an opened stream, or if the endpoint is closed.
func (e *Endpoint) clientFor(r route, opened network.Stream) (_ *client, used bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if c := e.clients[r]; c != nil && c.reserve() {
		return c, false
	}
	delete(e.clients, r)
	if opened == nil || !e.streams.Enter() {
		return nil, false
	}
	c := newClient(e.ctx, opened)
	e.clients[r] = c
	go func() {
		defer e.streams.Leave()
		c.run()
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.clients[r] == c {
			delete(e.clients, r)
		}
	}()
	return c, true
}
