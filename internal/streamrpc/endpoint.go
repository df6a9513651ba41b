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
	// maxOpening is how many calls of a route may open a stream at once. The others wait for the
	// first stream, because a connection resets new streams while 256 wait to be accepted. Without a
	// connection no call waits, since a dial may take seconds to fail.
	maxOpening = 32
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
	opening map[route]int     // the number of calls that are opening a stream
	// opened wakes the waiting calls when one has opened its stream, or has failed to.
	opened syncs.Broadcast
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
		clients: make(map[route]*client), opening: make(map[route]int)}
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
	c, err := e.clientFor(ctx, route{to, len(body) > largeRequest})
	if err != nil {
		return nil, notDelivered(err)
	}
	return c.begin(ctx, body)
}

// clientFor returns the client of a route's persistent stream, reserved for one call. It opens a
// stream if the route has no usable one.
func (e *Endpoint) clientFor(ctx context.Context, r route) (*client, error) {
	for {
		c, wait := e.reserveOrBeginOpening(r)
		switch {
		case c != nil:
			return c, nil
		case wait == nil:
			return e.open(ctx, r)
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-e.ctx.Done():
			return nil, errClosed
		}
	}
}

// reserveOrBeginOpening returns a reserved client, or a channel to wait for before the next try.
// If it returns neither, the caller must call open.
func (e *Endpoint) reserveOrBeginOpening(r route) (_ *client, wait <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if c := e.reserve(r); c != nil {
		return c, nil
	}
	if e.opening[r] >= maxOpening && e.host.Network().Connectedness(r.to) == network.Connected {
		return nil, e.opened.Next()
	}
	e.opening[r]++
	return nil, nil
}

// reserve reserves a route's persistent stream for one call, or returns nil if there is no usable
// one. The caller must hold e.mu.
func (e *Endpoint) reserve(r route) *client {
	if c := e.clients[r]; c != nil && c.reserve() {
		return c
	}
	delete(e.clients, r)
	return nil
}

// open opens a stream, and returns the route's client, reserved for one call. It drops the stream
// if another call was faster.
func (e *Endpoint) open(ctx context.Context, r route) (*client, error) {
	defer e.endOpening(r)
	stream, err := e.host.NewStream(ctx, r.to, e.protocol)
	if err != nil {
		return nil, err
	}
	c, used := e.adopt(r, stream)
	if !used {
		_ = stream.Reset()
	}
	if c == nil {
		return nil, errClosed
	}
	return c, nil
}

func (e *Endpoint) endOpening(r route) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.opening[r]--; e.opening[r] == 0 {
		delete(e.opening, r)
	}
	e.opened.Wake()
}

// adopt returns the route's client, reserved for one call. If the route has no usable stream, the
// opened one becomes its persistent stream, and used is true. The client is nil if the endpoint is
// closed.
func (e *Endpoint) adopt(r route, opened network.Stream) (_ *client, used bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if c := e.reserve(r); c != nil {
		return c, false
	}
	if !e.streams.Enter() {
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
