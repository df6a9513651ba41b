package httpserver

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"sync"
)

// Bounds limit the number of open connections. 0 means no limit.
type Bounds struct {
	// Total bounds all connections. At the limit, the connection that has waited longest for its next
	// request is closed.
	Total int
	Each  int // connections of one address; further ones are closed

	// Key returns the address by which a connection counts for Each, whether it does, and whether it
	// is counted at all. nil counts all connections by their own address.
	Key func(netip.Addr) (key netip.Addr, each, total bool)
}

// limiter enforces Bounds.
type limiter struct {
	Bounds

	mu      sync.Mutex
	open    int
	by      map[netip.Addr]int
	waiting list.List // connections without a running handler, the longest waiting first
}

// countedConn is a connection that counts towards the limits until it is closed.
type countedConn struct {
	*net.TCPConn
	limiter *limiter
	key     netip.Addr // invalid: not counted by address
	running int        // number of its handlers
	closed  bool
	place   *list.Element // in waiting; nil while handlers run, and when it is being replaced
}

func newLimiter(b Bounds) *limiter {
	if b.Key == nil {
		b.Key = func(a netip.Addr) (netip.Addr, bool, bool) { return a, true, true }
	}
	return &limiter{Bounds: b, by: make(map[netip.Addr]int)}
}

// admit returns the connection to use, or nil if it was closed because there are too many. It
// counts only TCP connections.
func (c *limiter) admit(conn net.Conn) net.Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	remote, _ := tcp.RemoteAddr().(*net.TCPAddr)
	key, each, total := c.Key(remote.AddrPort().Addr().Unmap())
	if !total {
		return conn
	}
	g := &countedConn{TCPConn: tcp, limiter: c}
	if each {
		g.key = key
	}
	evicted, ok := c.enter(g)
	if evicted != nil {
		_ = evicted.Close() // its client is gone if this fails
	}
	if !ok {
		_ = conn.Close() // likewise
		return nil
	}
	return g
}

// enter counts a connection, and returns another one that must be closed to make room.
func (c *limiter) enter(g *countedConn) (evicted *countedConn, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Each > 0 && g.key.IsValid() && c.by[g.key] >= c.Each {
		return nil, false
	}
	if c.Total > 0 && c.open >= c.Total {
		longest := c.waiting.Front()
		if longest == nil {
			return nil, false
		}
		evicted = longest.Value.(*countedConn)
		c.waiting.Remove(longest)
		evicted.place = nil
	}
	c.open++
	if g.key.IsValid() {
		c.by[g.key]++
	}
	g.place = c.waiting.PushBack(g)
	return evicted, true
}

// Close implements net.Conn.
func (g *countedConn) Close() error {
	g.limiter.leave(g)
	return g.TCPConn.Close()
}

func (c *limiter) leave(g *countedConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g.closed {
		return
	}
	g.closed = true
	c.open--
	if g.key.IsValid() {
		if c.by[g.key]--; c.by[g.key] == 0 {
			delete(c.by, g.key)
		}
	}
	if g.place != nil {
		c.waiting.Remove(g.place)
		g.place = nil
	}
}

// run counts the start (1) or the end (-1) of a handler.
func (g *countedConn) run(d int) {
	c := g.limiter
	c.mu.Lock()
	defer c.mu.Unlock()
	switch g.running += d; {
	case g.closed:
	case g.running > 0 && g.place != nil:
		c.waiting.Remove(g.place)
		g.place = nil
	case g.running == 0 && g.place == nil:
		g.place = c.waiting.PushBack(g)
	}
}

type countedKey struct{}

// connContext gives handlers access to their connection, as http.Server.ConnContext.
func (c *limiter) connContext(ctx context.Context, at net.Conn) context.Context {
	for {
		switch outer := at.(type) {
		case *tls.Conn:
			at = outer.NetConn()
		case *resumed:
			at = outer.Conn
		case *conn:
			at = outer.tcpConn
		case *countedConn:
			return context.WithValue(ctx, countedKey{}, outer)
		default:
			return ctx
		}
	}
}

// wrap protects a connection from eviction while one of its handlers runs.
func (c *limiter) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g, ok := r.Context().Value(countedKey{}).(*countedConn); ok {
			g.run(1)
			defer g.run(-1)
		}
		next.ServeHTTP(w, r)
	})
}

// bounded is a listener with a limited number of connections.
type bounded struct {
	net.Listener
	limiter *limiter
}

// Accept implements net.Listener.
func (b bounded) Accept() (net.Conn, error) {
	for {
		conn, err := b.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if conn = b.limiter.admit(conn); conn != nil {
			return conn, nil
		}
	}
}
