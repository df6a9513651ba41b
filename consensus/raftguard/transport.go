package raftguard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/syncs"
)

// Protocol is the libp2p protocol of raft's calls.
const Protocol protocol.ID = "/underlay/raft/1"

// dialWait is how long a dial waits for an unreachable peer to return. raft doubles its pause after
// each failed call, up to ten seconds. A waiting dial causes fewer failures and so keeps that pause
// short. A restarted peer then gets its entries immediately.
const dialWait = 15 * time.Second

// StreamLayer carries raft's calls over libp2p streams. It implements raft.StreamLayer. Unlike
// raft's own transport it can wait for the handlers of incoming streams: see Disconnect.
type StreamLayer struct {
	host     host.Host
	incoming chan net.Conn
	// ctx is the context of outgoing dials. Disconnect cancels it.
	ctx      context.Context
	cancel   context.CancelFunc
	closed   chan struct{} // closed by Close, to unblock Accept
	once     sync.Once
	notifiee network.Notifiee

	mu           sync.Mutex
	disconnected bool
	open         map[*conn]struct{}
	handlers     sync.WaitGroup  // incoming conns that raft has not closed yet
	connected    syncs.Broadcast // signalled when any peer connects
	connLost     syncs.Broadcast // signalled when a connection to any peer closes
}

var _ raft.StreamLayer = (*StreamLayer)(nil)

// NewStreamLayer begins to accept streams of Protocol on h. The caller must call Disconnect.
func NewStreamLayer(h host.Host) *StreamLayer {
	s := &StreamLayer{
		host:     h,
		incoming: make(chan net.Conn),
		closed:   make(chan struct{}),
		open:     make(map[*conn]struct{}),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.notifiee = &network.NotifyBundle{
		ConnectedF:    func(network.Network, network.Conn) { s.connected.Wake() },
		DisconnectedF: func(network.Network, network.Conn) { s.connLost.Wake() },
	}
	h.Network().Notify(s.notifiee)
	h.SetStreamHandler(Protocol, s.handle)
	return s
}

// NewTransport returns raft's transport over a stream layer.
func NewTransport(layer raft.StreamLayer, logger hclog.Logger) *raft.NetworkTransport {
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: layer, MaxPool: 3, Timeout: 5 * time.Second, Logger: logger,
		// No pipelining. raft's pipeline deadlocks when a follower refuses an append while two more are
		// in flight: that follower then gets heartbeats but no entries, and the leader never stops.
		MaxRPCsInFlight: 1,
	})
}

func (s *StreamLayer) handle(st network.Stream) {
	c := s.wrap(st, true)
	if c == nil {
		return
	}
	select {
	case s.incoming <- c:
	case <-s.ctx.Done():
		_ = c.Close() // the transport shut down before raft accepted this stream
	}
}

// wrap registers a stream. After Disconnect has shut the transport down, it resets the stream and
// returns nil.
func (s *StreamLayer) wrap(st network.Stream, incoming bool) *conn {
	c := &conn{Stream: st, layer: s, incoming: incoming}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.disconnected {
		_ = st.Reset()
		return nil
	}
	s.open[c] = struct{}{}
	if incoming {
		s.handlers.Add(1)
	}
	return c
}

// Accept implements net.Listener. After Disconnect has reset all streams, Accept blocks until
// Close.
func (s *StreamLayer) Accept() (net.Conn, error) {
	select {
	case c := <-s.incoming:
		return c, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. raft calls it when it shuts down.
func (s *StreamLayer) Close() error {
	s.once.Do(func() { close(s.closed) })
	return nil
}

// Addr implements net.Listener.
func (s *StreamLayer) Addr() net.Addr { return peerAddr(s.host.ID()) }

// Dial implements raft.StreamLayer.
func (s *StreamLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, err := peer.Decode(string(address))
	if err != nil {
		return nil, fmt.Errorf("dial raft peer %q: %w", address, err)
	}
	hold := time.NewTimer(dialWait)
	defer hold.Stop()
	for {
		connected := s.connected.Next()
		c, err := s.dial(id, timeout)
		if err == nil {
			return c, nil
		}
		err = fmt.Errorf("dial raft peer %s: %w", id, err)
		if !s.awaitPeer(id, connected, hold.C) {
			return nil, err
		}
	}
}

func (s *StreamLayer) dial(id peer.ID, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	st, err := s.host.NewStream(ctx, id, Protocol)
	if err != nil {
		return nil, err
	}
	c := s.wrap(st, false)
	if c == nil {
		return nil, pinset.ErrClosed
	}
	return c, nil
}

// awaitPeer waits until a disconnected peer connects to this one. It returns false if the timer
// hold fires or the transport shuts down first. It returns false immediately for a connected peer,
// because that peer has refused the stream.
func (s *StreamLayer) awaitPeer(id peer.ID, connected <-chan struct{}, hold <-chan time.Time) bool {
	if s.host.Network().Connectedness(id) == network.Connected {
		return false
	}
	for {
		select {
		case <-connected:
		case <-hold:
			return false
		case <-s.ctx.Done():
			return false
		}
		if s.host.Network().Connectedness(id) == network.Connected {
			return true
		}
		connected = s.connected.Next()
	}
}

// ReleaseDeadStreams runs releaseDeadStreams in the background for s, the layer of this guard's
// transport. Call [StreamLayer.Disconnect] before Close, which waits for it.
func (g *Guard) ReleaseDeadStreams(s *StreamLayer) {
	g.serving.Go(func() { s.releaseDeadStreams(g.NetworkTransport) })
}

// releaseDeadStreams removes the streams of closed connections from t's pool, until Disconnect.
//
// Upstream: NetworkTransport releases a pooled stream, and its buffer of 256 KiB, only when a call
// on that stream fails. Nothing calls a former member, and CloseStreams would end the streams of
// all members. Each dead stream therefore gets an empty pre-vote, which no peer would act on.
func (s *StreamLayer) releaseDeadStreams(t *raft.NetworkTransport) {
	for {
		connLost := s.connLost.Next()
		for _, id := range s.peersOfDeadStreams() {
			_ = t.RequestPreVote(raft.ServerID(id.String()), raft.ServerAddress(id.String()),
				new(raft.RequestPreVoteRequest), new(raft.RequestPreVoteResponse)) // meant to fail
		}
		select {
		case <-connLost:
		case <-s.ctx.Done():
			return
		}
	}
}

// peersOfDeadStreams lists a peer once for each outgoing stream whose connection is closed.
func (s *StreamLayer) peersOfDeadStreams() (ids []peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.open {
		if !c.incoming && c.Conn().IsClosed() {
			ids = append(ids, c.Conn().RemotePeer())
		}
	}
	return ids
}

// StreamsTo counts the streams to a peer that raft has opened and not yet released.
func (s *StreamLayer) StreamsTo(id peer.ID) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.open {
		if !c.incoming && c.Conn().RemotePeer() == id {
			n++
		}
	}
	return n
}

// Disconnect resets every stream, refuses new ones and waits until raft has closed the incoming
// ones. Closing its stream is a handler's last act, so afterwards no remote call can reach raft or
// its stores. It may be called twice.
func (s *StreamLayer) Disconnect(ctx context.Context) error {
	s.host.RemoveStreamHandler(Protocol)
	s.host.Network().StopNotify(s.notifiee)
	s.mu.Lock()
	s.disconnected = true
	open := s.open
	s.open = make(map[*conn]struct{})
	s.mu.Unlock()
	s.cancel()
	for c := range open {
		_ = c.Reset()
	}
	if err := syncs.Wait(ctx, s.handlers.Wait); err != nil {
		return fmt.Errorf("wait for raft's stream handlers: %w", err)
	}
	return nil
}

// conn is a stream as a net.Conn.
type conn struct {
	network.Stream
	layer    *StreamLayer
	incoming bool
	once     sync.Once
}

// Read implements net.Conn. It reports a reset stream as io.EOF, because raft would log any other
// error.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Stream.Read(b)
	if errors.Is(err, network.ErrReset) {
		err = io.EOF
	}
	return n, err
}

// Close implements net.Conn.
func (c *conn) Close() error {
	err := c.Stream.Close()
	c.once.Do(func() {
		c.layer.mu.Lock()
		delete(c.layer.open, c)
		c.layer.mu.Unlock()
		if c.incoming {
			c.layer.handlers.Done()
		}
	})
	return err
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return peerAddr(c.Conn().LocalPeer()) }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return peerAddr(c.Conn().RemotePeer()) }

// peerAddr is a peer ID as a network address.
type peerAddr peer.ID

// Network implements net.Addr.
func (peerAddr) Network() string { return "libp2p" }

func (a peerAddr) String() string { return peer.ID(a).String() }
