// Package liveness finds the libp2p connections on which nothing arrives. It pings only idle
// connections, and takes any received byte for a reply.
//
// Promise: a connection that delivers 160 kbit/s is never suspect, however long its queue is. Every
// libp2p host replies to the pings.
//
// Not promised: that a suspect connection is dead. Its link may be congested, or the other process
// paused. Package members decides that.
//
// Start reading at [Monitor].
package liveness

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
)

const (
	// IdleAfter is how long a connection may be unused before it is pinged. It is longer than the
	// interval between two hellos.
	IdleAfter = 2500 * time.Millisecond
	// suspectAfter is how long a ping may stay unanswered before its connection is suspect.
	suspectAfter = 900 * time.Millisecond
)

// Monitor watches the connections to one member. The zero value is ready, and any goroutine may
// call its methods.
type Monitor struct {
	mu      sync.Mutex
	conns   map[network.Conn]*connState
	running sync.WaitGroup
}

// connState is a connection's activity, and its latest ping.
type connState struct {
	*activity
	pinged time.Time
	cancel context.CancelFunc
}

// PingIdle pings those of the connections that are idle in either direction. It does not block, and
// must be called about once a second. The pings end with ctx.
//
// A side that only receives must ping too. The sender's own ping waits behind its data, so the
// sender has no other sign that the connection works.
func (m *Monitor) PingIdle(ctx context.Context, conns []network.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.conns == nil {
		m.conns = make(map[network.Conn]*connState)
	}
	for conn, w := range m.conns {
		if conn.IsClosed() {
			w.cancel()
			delete(m.conns, conn)
		}
	}
	for _, conn := range conns {
		w := m.conns[conn]
		if w == nil {
			w = &connState{activity: activityOf(conn), cancel: func() {}}
			w.watched.Store(true)
			m.conns[conn] = w
		}
		last := w.times()
		if last.received.Before(w.pinged) ||
			max(time.Since(last.received), time.Since(last.sent)) < IdleAfter {
			continue
		}
		w.cancel()
		pinging, cancel := context.WithCancel(ctx)
		w.pinged, w.cancel = time.Now(), cancel
		w.noteSent()
		m.running.Go(func() {
			if ping(pinging, conn); pinging.Err() == nil {
				w.noteReceived()
			}
		})
	}
}

// ping opens an empty stream, and waits until the other side reacts to it. It also returns if the
// stream cannot be opened: a resource limit must not make a connection suspect.
//
// libp2p's ping protocol allows only two streams for each peer, which "ipfs ping" needs.
func ping(ctx context.Context, conn network.Conn) {
	s, err := conn.NewStream(network.WithAllowLimitedConn(ctx, "ping"))
	if err != nil {
		return
	}
	reset := func() { _ = s.Reset() }
	defer reset()
	defer context.AfterFunc(ctx, reset)()
	if s.CloseWrite() == nil {
		_, _ = s.Read(make([]byte, 1)) // a reset is a reply too
	}
}

// Suspect is a connection with an unanswered ping.
type Suspect struct {
	Conn   network.Conn
	pinged time.Time
	*activity
}

// Suspects returns the open connections on which nothing has arrived since a ping that is overdue.
func (m *Monitor) Suspects() (suspects []Suspect) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for conn, w := range m.conns {
		s := Suspect{conn, w.pinged, w.activity}
		// A side that only receives pings early. Its data arrives in whole encrypted frames of up to
		// 64 KiB, so it must also wait as long as any other.
		if s.Silent() && time.Since(w.pinged) >= suspectAfter &&
			time.Since(w.times().received) >= IdleAfter+suspectAfter {
			suspects = append(suspects, s)
		}
	}
	return suspects
}

// Silent reports whether the connection is still open, and still has received nothing.
func (s Suspect) Silent() bool { return s.times().received.Before(s.pinged) && !s.Conn.IsClosed() }

// Wait waits for the pings, after their context has ended.
func (m *Monitor) Wait() { m.running.Wait() }
