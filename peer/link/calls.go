package link

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/request"
)

// callProtocol carries HTTP between members. Each stream is one HTTP connection.
const callProtocol = "/underlay/http/1"

// callDialTimeout bounds the wait until the other peer accepts a request.
const callDialTimeout = 5 * time.Second

const (
	// idleTimeout is how long a stream takes another request after its latest response. It is short,
	// because the member of an idle stream may have stopped responding since.
	idleTimeout = time.Second
	// maxIdleStreams bounds the idle streams to one member.
	maxIdleStreams = 8
	// requestBuffer is the size of a stream's write buffer. A request that fits is one message.
	requestBuffer = 32 << 10
)

// ErrClosed reports a request during Close.
var ErrClosed = errors.New("the peer is closing")

// Calls carries HTTP between members. It is the listener for incoming requests, and provides the
// transport for outgoing ones. It belongs to one host.
type Calls struct {
	host    host.Host
	members func(context.Context) ([]peer.ID, error)

	incoming  chan net.Conn
	transport *http.Transport
	// clusterRPC counts the bytes of the methods that replace IPFS Cluster's RPC calls, see
	// ForClusterRPC.
	clusterRPC *metrics.BandwidthCounter

	// gate tracks the incoming streams that wait for Accept, so that Close can abort them.
	gate *Gate
}

var _ net.Listener = (*Calls)(nil)

// NewCalls starts accepting requests on a host, but only from the peers that the function members
// returns. The caller must call Close.
func NewCalls(h host.Host, members func(context.Context) ([]peer.ID, error)) *Calls {
	c := &Calls{host: h, members: members, incoming: make(chan net.Conn), gate: NewGate(),
		clusterRPC: metrics.NewBandwidthCounter()}
	c.transport = &http.Transport{
		DialContext:         c.dial,
		IdleConnTimeout:     idleTimeout,
		MaxIdleConnsPerHost: maxIdleStreams,
		WriteBufferSize:     requestBuffer,
		DisableCompression:  true,
	}
	h.SetStreamHandler(callProtocol, c.handle)
	return c
}

// handle passes an incoming stream to Accept, and blocks until it is taken. It resets the streams
// of peers that are not members.
func (c *Calls) handle(s network.Stream) {
	if c.gate.Run(context.Background(), func(ctx context.Context) error {
		if !c.isFromMember(s) {
			return consensus.ErrNotMember
		}
		return c.deliver(ctx, &servedConn{callConn: callConn{Stream: s, close: s.Close}, calls: c})
	}) != nil {
		_ = s.Reset()
	}
}

func (c *Calls) isFromMember(s network.Stream) bool {
	members, err := c.members(context.Background())
	return err == nil && slices.Contains(members, s.Conn().RemotePeer())
}

// IsRemote reports whether a served request has come from another peer.
func IsRemote(r *http.Request) bool {
	_, remote := r.Context().Value(http.LocalAddrContextKey).(callAddr)
	return remote
}

// deliver passes an incoming connection to the HTTP server, which waits in Accept.
func (c *Calls) deliver(ctx context.Context, conn net.Conn) error {
	select {
	case c.incoming <- conn:
		return nil
	case <-c.gate.ctx.Done():
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// dial opens a stream to the peer whose ID is the host in addr. For this peer itself it returns an
// in-memory pipe, because a libp2p host cannot connect to itself.
func (c *Calls) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	name, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("call peer %q: %w", addr, err)
	}
	id, err := peer.Decode(name)
	if err != nil {
		return nil, fmt.Errorf("call peer %q: %w", name, err)
	}
	ctx, cancel := context.WithTimeout(ctx, callDialTimeout)
	defer cancel()
	if id == c.host.ID() {
		here, there := net.Pipe()
		if err := c.deliver(ctx, there); err != nil {
			return nil, fmt.Errorf("call this peer itself: %w", err)
		}
		return here, nil
	}
	// Package members keeps all members connected, so a member without a connection is down. Dialling
	// it would only waste time.
	s, err := c.host.NewStream(network.WithNoDial(ctx, "members stay connected"), id, callProtocol)
	if err != nil {
		return nil, fmt.Errorf("call peer %s: %w", id, err)
	}
	// Closing this connection resets the stream, so that the handler on the other peer is cancelled
	// when the client gives up early.
	return &callConn{Stream: s, close: s.Reset}, nil
}

// Accept implements net.Listener.
func (c *Calls) Accept() (net.Conn, error) {
	select {
	case conn := <-c.incoming:
		return conn, nil
	case <-c.gate.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It refuses new requests and aborts those not yet accepted. It may
// be called twice.
func (c *Calls) Close() error {
	c.host.RemoveStreamHandler(callProtocol)
	c.gate.Close()
	c.transport.CloseIdleConnections()
	return nil
}

// Transport sends requests to the member whose ID is the host of the URL, which may be this peer.
// A request has a stream to itself while it runs.
func (c *Calls) Transport() http.RoundTripper {
	return request.Transport{RoundTripper: accountTransport{closeAfterUpload{c.transport}}}
}

// closeAfterUpload keeps a stream from being reused after a request with a streamed body. A server
// would read the rest of that body before it refuses the request, and so wait for a slow client.
type closeAfterUpload struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (c closeAfterUpload) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Body != nil && req.Body != http.NoBody && req.GetBody == nil {
		closing := *req
		closing.Close = true
		req = &closing
	}
	if pipe, ok := req.Body.(*io.PipeReader); ok {
		req = req.WithContext(closeWithStream(req.Context(), pipe))
	}
	return c.RoundTripper.RoundTrip(req)
}

// closeWithStream returns the context for a request whose body closes when its stream does. After a
// reset, Go's transport returns only when its read of the body has ended. It would wait forever for
// a caller that writes nothing before the response.
func closeWithStream(ctx context.Context, body *io.PipeReader) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(got httptrace.GotConnInfo) {
			if conn, ok := got.Conn.(*callConn); ok {
				conn.body.Store(body)
			}
		}})
}

// Addr implements net.Listener.
func (c *Calls) Addr() net.Addr { return callAddr(c.host.ID()) }

// callConn makes a stream a net.Conn. It is used as a pointer, because http.Server compares
// connections.
type callConn struct {
	network.Stream
	close func() error
	body  atomic.Pointer[io.PipeReader] // see closeWithStream
}

// Close implements net.Conn.
func (c *callConn) Close() error {
	if body := c.body.Load(); body != nil {
		defer body.Close()
	}
	return c.close()
}

// LocalAddr implements net.Conn.
func (c *callConn) LocalAddr() net.Addr { return callAddr(c.Conn().LocalPeer()) }

// RemoteAddr implements net.Conn.
func (c *callConn) RemoteAddr() net.Addr { return callAddr(c.Conn().RemotePeer()) }

// servedConn is an incoming stream. It checks the membership of its peer again for each further
// request, so that a removed peer cannot keep using it.
type servedConn struct {
	callConn
	calls   *Calls
	replied atomic.Bool // bytes were written since the latest check
}

// Write implements net.Conn.
func (c *servedConn) Write(p []byte) (int, error) {
	c.replied.Store(true)
	return c.Stream.Write(p)
}

// Read implements net.Conn.
func (c *servedConn) Read(p []byte) (int, error) {
	n, err := c.Stream.Read(p)
	if n > 0 && c.replied.Swap(false) && !c.calls.isFromMember(c.Stream) {
		return 0, errors.Join(consensus.ErrNotMember, c.Reset())
	}
	return n, err
}

// callAddr is a peer ID as a network address.
type callAddr peer.ID

// Network implements net.Addr.
func (callAddr) Network() string { return "libp2p" }

func (a callAddr) String() string { return peer.ID(a).String() }
