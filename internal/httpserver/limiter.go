package httpserver

import (
	"container/list"
	"net"
	"net/netip"
	"sync"
	"time"
)

// ConnLimits limit the number of open connections. 0 means no limit.
type ConnLimits struct {
	// Total bounds all connections. At the limit, the connection that has waited longest for its next
	// request is closed.
	Total      int
	PerAddress int // connections per address; further ones are closed

	// Key returns the address under which a connection counts toward PerAddress, whether that applies,
	// and whether it is counted at all. If Key is nil, all connections count by their own address.
	Key func(netip.Addr) (key netip.Addr, each, total bool)
}

// limiter is a listener that enforces ConnLimits.
type limiter struct {
	net.Listener
	ConnLimits
	buffers      sync.Pool     // for its connections
	stallTimeout time.Duration // likewise

	mu         sync.Mutex
	open       int
	openByAddr map[netip.Addr]int
	waiting    list.List // slots without a running handler, longest waiting first
}

// connSlot is one connection's slot in the limiter. The limiter's mutex guards it.
type connSlot struct {
	limiter *limiter
	conn    *conn
	key     netip.Addr // invalid: not counted by address
	running int        // number of its handlers
	closed  bool
	element *list.Element // in waiting; nil while handlers run, and when it is being replaced
}

func newLimiter(l net.Listener, b ConnLimits, stallTimeout time.Duration) *limiter {
	if b.Key == nil {
		b.Key = func(a netip.Addr) (netip.Addr, bool, bool) { return a, true, true }
	}
	return &limiter{Listener: l, ConnLimits: b, stallTimeout: stallTimeout,
		openByAddr: make(map[netip.Addr]int),
		buffers:    sync.Pool{New: func() any { return new([gatherLimit]byte) }}}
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

// admit gives a connection its slot. If there are too many, it returns the one to close, which may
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
	if l.PerAddress > 0 && l.openByAddr[key] >= l.PerAddress || full && l.waiting.Len() == 0 {
		return c
	}
	if full {
		longest := l.waiting.Front().Value.(*connSlot)
		longest.stopWaiting()
		surplus = longest.conn
	}
	l.open++
	if key.IsValid() {
		l.openByAddr[key]++
	}
	c.slot = &connSlot{limiter: l, conn: c, key: key}
	c.slot.element = l.waiting.PushBack(c.slot)
	return surplus
}

func (s *connSlot) stopWaiting() {
	if s.element != nil {
		s.limiter.waiting.Remove(s.element)
		s.element = nil
	}
}

// release frees the slot. It may be called more than once.
func (s *connSlot) release() {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	if s.closed {
		return
	}
	s.closed = true
	s.stopWaiting()
	s.limiter.open--
	if s.key.IsValid() {
		s.limiter.openByAddr[s.key]--
		if s.limiter.openByAddr[s.key] == 0 {
			delete(s.limiter.openByAddr, s.key)
		}
	}
}

// addHandlers counts the start (1) or the end (-1) of a handler, which protects its connection from
// eviction.
func (s *connSlot) addHandlers(d int) {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	s.running += d
	if s.running > 0 {
		s.stopWaiting()
	} else if !s.closed && s.element == nil {
		s.element = s.limiter.waiting.PushBack(s)
	}
}
