package httpserver

import (
	"container/list"
	"net"
	"net/netip"
	"sync"
	"time"
)

// Bounds limit the number of open connections. 0 means no limit.
type Bounds struct {
	// Total bounds all connections. At the limit, the connection that has waited longest for its next
	// request is closed.
	Total int
	Each  int // connections per address; further ones are closed

	// Key returns the address under which a connection counts toward Each, whether Each applies, and
	// whether it is counted at all. If Key is nil, all connections count by their own address.
	Key func(netip.Addr) (key netip.Addr, each, total bool)
}

// limiter is a listener that enforces Bounds.
type limiter struct {
	net.Listener
	Bounds
	buffers      sync.Pool     // for its connections
	stallTimeout time.Duration // likewise

	mu      sync.Mutex
	open    int
	by      map[netip.Addr]int
	waiting list.List // seats without a running handler, longest waiting first
}

// seat is one connection's slot in the limiter. The limiter's mutex guards it.
type seat struct {
	limiter *limiter
	conn    *conn
	key     netip.Addr // invalid: not counted by address
	running int        // number of its handlers
	closed  bool
	place   *list.Element // in waiting; nil while handlers run, and when it is being replaced
}

func newLimiter(l net.Listener, b Bounds, stallTimeout time.Duration) *limiter {
	if b.Key == nil {
		b.Key = func(a netip.Addr) (netip.Addr, bool, bool) { return a, true, true }
	}
	return &limiter{Listener: l, Bounds: b, stallTimeout: stallTimeout, by: make(map[netip.Addr]int),
		buffers: sync.Pool{New: func() any { return new([gatherLimit]byte) }}}
}

// Accept implements net.Listener. It counts only TCP connections.
func (l *limiter) Accept() (net.Conn, error) {
	for {
		accepted, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		tcp, ok := accepted.(*net.TCPConn)
		if !ok {
			return accepted, nil
		}
		c := &conn{tcpConn: tcp, buffers: &l.buffers, stallTimeout: l.stallTimeout}
		surplus := l.admit(c)
		if surplus != nil {
			_ = surplus.Close() // its client is gone if this fails
		}
		if surplus != c {
			return c, nil
		}
	}
}

// admit gives a connection its seat. If there are too many, it returns the one to close, which may
// be c itself.
func (l *limiter) admit(c *conn) (surplus *conn) {
	remote, _ := c.RemoteAddr().(*net.TCPAddr)
	key, each, total := l.Key(remote.AddrPort().Addr().Unmap())
	if !total {
		return nil
	}
	if !each {
		key = netip.Addr{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	full := l.Total > 0 && l.open >= l.Total
	if l.Each > 0 && l.by[key] >= l.Each || full && l.waiting.Len() == 0 {
		return c
	}
	if full {
		longest := l.waiting.Front().Value.(*seat)
		longest.stopWaiting()
		surplus = longest.conn
	}
	l.open++
	if key.IsValid() {
		l.by[key]++
	}
	c.seat = &seat{limiter: l, conn: c, key: key}
	c.seat.place = l.waiting.PushBack(c.seat)
	return surplus
}

func (s *seat) stopWaiting() {
	if s.place != nil {
		s.limiter.waiting.Remove(s.place)
		s.place = nil
	}
}

// leave frees the seat. It may be called more than once.
func (s *seat) leave() {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	if s.closed {
		return
	}
	s.closed = true
	s.stopWaiting()
	s.limiter.open--
	if s.key.IsValid() {
		s.limiter.by[s.key]--
		if s.limiter.by[s.key] == 0 {
			delete(s.limiter.by, s.key)
		}
	}
}

// run counts the start (1) or the end (-1) of a handler, which protects its connection from
// eviction.
func (s *seat) run(d int) {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	s.running += d
	if s.running > 0 {
		s.stopWaiting()
	} else if !s.closed && s.place == nil {
		s.place = s.limiter.waiting.PushBack(s)
	}
}
