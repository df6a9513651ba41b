package httpserver

import (
	"net"
	"net/http"
	"sync"
	"time"
)

// drainIdleTimeout is how long a connection without a request stays open while the server drains.
// It is long enough for a request that the client has just sent to arrive.
const drainIdleTimeout = 250 * time.Millisecond

// connections maps each open connection to the time when it became idle. Zero means that a request
// is running.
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
	case http.StateNew, http.StateIdle:
		c.open[conn] = time.Now()
	case http.StateActive:
		c.open[conn] = time.Time{}
	case http.StateClosed, http.StateHijacked:
		delete(c.open, conn)
	}
}

// closeIdle closes the connections that have been idle for drainIdleTimeout, counted from began at
// the earliest. It returns the number of open connections, including the ones just closed.
func (c *connections) closeIdle(began time.Time) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for conn, since := range c.open {
		if since.IsZero() {
			continue
		}
		if since.Before(began) {
			since = began
		}
		if now.Sub(since) >= drainIdleTimeout {
			_ = conn.Close() // the client is gone if this fails
		}
	}
	return len(c.open)
}
