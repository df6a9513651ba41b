package httpserver

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
)

// preface is the start of an HTTP/2 connection, as an HTTP/1 server reads it.
const preface = "PRI * HTTP/2.0\r\n\r\n"

// hijackedConns tracks the hijacked connections whose first request changes the protocol: HTTP/2
// without TLS, and tunnels of clients that use this server as their HTTP proxy. A tunnel terminates
// here. Its requests are served like all others, for any host. Every such connection gets its own
// http.Server, so that each can be shut down by the rules of this package.
type hijackedConns struct {
	configure func() *http.Server // how to serve a connection
	conns     *connections
	http2     bool // accept HTTP/2
	tunnels   bool // accept tunnels

	mu      sync.Mutex
	servers map[*http.Server]bool // true: HTTP/2
	ended   bool
}

// wrap takes over such connections, and passes other requests to next.
func (h *hijackedConns) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case h.http2 && r.Method == "PRI" && r.ProtoMajor == 2:
			h.hijack(w, preface, "")
		case h.tunnels && r.Method == http.MethodConnect && r.ProtoMajor == 1:
			// In HTTP/2 a tunnel is a stream of its own.
			h.hijack(w, "", "HTTP/1.1 200 OK\r\n\r\n")
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// hijack answers the request and serves the rest of the connection. It puts back the bytes that
// were already read.
func (h *hijackedConns) hijack(w http.ResponseWriter, read, answer string) {
	conn := new(prefixedConn)
	h.conns.setState(conn, http.StateActive) // before the old one is gone, because a drain counts them
	defer h.conns.setState(conn, http.StateClosed)
	inner, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		w.WriteHeader(http.StatusHTTPVersionNotSupported)
		return
	}
	conn.Conn = inner
	conn.in = io.MultiReader(strings.NewReader(read), buffered.Reader)
	if _, err := io.WriteString(inner, answer); err != nil {
		_ = conn.Close() // the client has gone
		return
	}
	h.serve(conn, read == preface)
}

// serve answers the requests on the connection until it is closed.
func (h *hijackedConns) serve(conn *prefixedConn, http2 bool) {
	server := h.configure()
	l := &singleConnListener{conn: make(chan net.Conn, 1), closed: make(chan struct{}),
		addr: conn.LocalAddr()}
	l.conn <- conn
	gone := make(chan struct{})
	server.ConnState = func(c net.Conn, state http.ConnState) {
		h.conns.setState(c, state)
		if state == http.StateClosed {
			_ = l.Close() // never fails
			close(gone)
		}
	}
	server.Protocols = new(http.Protocols)
	server.Protocols.SetUnencryptedHTTP2(http2)
	server.Protocols.SetHTTP1(!http2)
	if !h.register(server, http2) {
		_ = conn.Close() // the server has stopped
		return
	}
	defer h.unregister(server)
	_ = server.Serve(l) // always returns an error, when the connection or the server ends
	select {
	case <-l.conn: // the server ended before it accepted the connection
		_ = conn.Close()
	default:
		<-gone
	}
}

func (h *hijackedConns) register(server *http.Server, http2 bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.ended {
		h.servers[server] = http2
	}
	return !h.ended
}

func (h *hijackedConns) unregister(server *http.Server) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.servers, server)
}

// sendGoAway sends GOAWAY to HTTP/2 clients, so that they send no more requests on their
// connections. Requests already sent are answered.
func (h *hijackedConns) sendGoAway() {
	cancelled, cancel := context.WithCancel(context.Background())
	cancel() // do not wait for the connections
	h.mu.Lock()
	defer h.mu.Unlock()
	for server, http2 := range h.servers {
		if http2 {
			_ = server.Shutdown(cancelled) // returns the context's error
		}
	}
}

// close cuts all connections, including later ones.
func (h *hijackedConns) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ended = true
	for server := range h.servers {
		_ = server.Close() // the connections are gone if this fails
	}
}

// prefixedConn is a connection with bytes that were already read.
type prefixedConn struct {
	net.Conn
	in io.Reader
}

// Read implements net.Conn.
func (c *prefixedConn) Read(p []byte) (int, error) { return c.in.Read(p) }

// singleConnListener is a listener that accepts one connection.
type singleConnListener struct {
	conn   chan net.Conn
	closed chan struct{}
	once   sync.Once
	addr   net.Addr
}

// Accept implements net.Listener.
func (l *singleConnListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conn:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *singleConnListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *singleConnListener) Addr() net.Addr { return l.addr }
