package httpserver

import (
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	// drainIdleTimeout is how long a connection without a request stays open while the server drains.
	// It is long enough for a request that the client has just sent to arrive.
	drainIdleTimeout = 250 * time.Millisecond
	// drainNewTimeout is the time that a new connection has for its first request. Its client is about
	// to send one, perhaps after a TLS handshake or a lost packet, and would not repeat it.
	drainNewTimeout = 2 * time.Second
)

// connections maps each open connection to the time from which a drain may close it. Zero means
// that a request is running.
type connections struct {
	mu   sync.Mutex
	open map[net.Conn]time.Time
}

func newConnections() *connections { return &connections{open: make(map[net.Conn]time.Time)} }

// setState records a connection's state, as http.Server.ConnState.
func (c *connections) setState(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch state {
	case http.StateNew:
		c.open[conn] = time.Now().Add(drainNewTimeout)
	case http.StateIdle:
		c.open[conn] = time.Now().Add(drainIdleTimeout)
	case http.StateActive:
		c.open[conn] = time.Time{}
	case http.StateClosed, http.StateHijacked:
		delete(c.open, conn)
	}
}

// closeIdle closes the connections whose time for a request is over, but none in the first
// drainIdleTimeout after began. It returns the number of open ones, including those just closed.
func (c *connections) closeIdle(began time.Time) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(began) < drainIdleTimeout {
		return len(c.open)
	}
	for conn, deadline := range c.open {
		if !deadline.IsZero() && !now.Before(deadline) {
			_ = conn.Close() // the client is gone if this fails
		}
	}
	return len(c.open)
}
