package liveness

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
)

// slowWriteTimeout extends the write deadline of a watched connection. It is about how long half of
// a send buffer of 4 MiB takes at an eighth of 1 Mbit/s.
const slowWriteTimeout = 2 * time.Minute

// RecordActivity is a libp2p option that lets a Monitor see the traffic of a host's TCP
// connections. It must follow the options that set the multiplexers.
func RecordActivity(c *libp2p.Config) error {
	for i, m := range c.Muxers {
		c.Muxers[i].Muxer = recordingMuxer{m.Muxer}
	}
	return nil
}

type recordingMuxer struct{ network.Multiplexer }

// NewConn implements network.Multiplexer.
func (m recordingMuxer) NewConn(c net.Conn, isServer bool,
	scope network.PeerScope) (network.MuxedConn, error) {
	a := newActivity(time.Now())
	muxed, err := m.Multiplexer.NewConn(recordingConn{c, a}, isServer, scope)
	if err != nil {
		return nil, err
	}
	return muxedConn{muxed, a}, nil
}

// muxedConn reveals the activity of its connection to activityOf.
type muxedConn struct {
	network.MuxedConn
	activity *activity
}

// As implements network.MuxedConn.
func (c muxedConn) As(target any) bool {
	if a, ok := target.(**activity); ok {
		*a = c.activity
		return true
	}
	return c.MuxedConn.As(target)
}

// CloseWithError implements network.MuxedConn. A watched connection sends no error code, because
// that would wait for a blocked write.
func (c muxedConn) CloseWithError(code network.ConnErrorCode) error {
	if c.activity.watched.Load() {
		return c.Close()
	}
	return c.MuxedConn.CloseWithError(code)
}

type recordingConn struct {
	net.Conn
	activity *activity
}

// Read implements net.Conn.
func (c recordingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.activity.noteReceived()
	}
	return n, err
}

// Write implements net.Conn.
func (c recordingConn) Write(b []byte) (int, error) {
	c.activity.noteSent()
	return c.Conn.Write(b)
}

// SetWriteDeadline implements net.Conn. It postpones the deadline of a watched connection. The
// multiplexer gives up when a write blocks for five to ten seconds, which is normal on a slow link:
// the kernel accepts more only when a large part of its buffer is free.
func (c recordingConn) SetWriteDeadline(t time.Time) error {
	if !t.IsZero() && c.activity.watched.Load() {
		t = t.Add(slowWriteTimeout)
	}
	return c.Conn.SetWriteDeadline(t)
}

// activity records when a connection was last used.
type activity struct {
	watched atomic.Bool // a Monitor watches the connection

	mu   sync.Mutex
	last times
}

type times struct{ received, sent time.Time }

func newActivity(opened time.Time) *activity {
	return &activity{last: times{opened, opened}}
}

// activityOf returns the activity of a connection. That of a QUIC connection shows only pings. They
// suffice there, because a stream of QUIC does not queue behind the others.
func activityOf(conn network.Conn) (a *activity) {
	if conn.As(&a) {
		return a
	}
	return newActivity(conn.Stat().Opened)
}

func (a *activity) times() times {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.last
}

func (a *activity) noteReceived() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last.received = time.Now()
}

func (a *activity) noteSent() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last.sent = time.Now()
}
