// Package httpserver serves HTTP on a listener and shuts down without losing a request.
//
// A stopping server answers running requests, requests on connections that wait to be accepted, and
// requests that clients send on open connections before they learn of the stop. It does so for a
// limited time, and then refuses. When Serve has returned, the port is free, no connection is open
// and no handler runs, so the resources of the handlers can be closed.
//
// http.Server.Shutdown alone would lose requests: it closes idle connections while requests are on
// their way, and the listener while connections wait.
//
// Connections that a handler has hijacked are not covered.
package httpserver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// handlerGrace is how long handlers may continue after their connection was cut.
	handlerGrace = 2 * time.Second
	// drainStep is the interval at which a drain checks the connections.
	drainStep = 5 * time.Millisecond
	// maxStreams is the number of concurrent requests on one HTTP/2 connection.
	maxStreams = 128
)

// Options configure a server. Request bodies may have any size.
type Options struct {
	Name       string // name of the server, for errors and logs
	Handler    http.Handler
	TLS        *tls.Config // nil: no TLS
	ClearHTTP2 bool        // accept HTTP/2 without TLS from clients that begin with it
	// Accept CONNECT. The tunnel ends here, and its requests are served like all others.
	Tunnels           bool
	ReadHeaderTimeout time.Duration
	IdleTimeout       time.Duration // longest wait of a connection for its next request
	MaxHeaderBytes    int
	WriteTimeout      time.Duration // for a response whose handler sets no deadline; 0: none
	Stalls            StallOptions
	Connections       ConnLimits
	Grace             time.Duration // time for running requests after Serve's context has ended
	Logger            *slog.Logger
}

// Server serves the requests to one listener. Any goroutine may call its methods.
type Server struct {
	name     string
	listener listener
	accepts  net.Listener // listener with limits, and with TLS if configured
	http     *http.Server
	conns    *connections
	hijacked *hijackedConns
	running  atomic.Int64  // handlers; http.Server.Close does not wait for them
	idle     chan struct{} // gets a token when the last handler ends after cancelRequests
	draining atomic.Bool
	grace    time.Duration
	log      *slog.Logger

	announced atomic.Bool // see noteAnnouncement

	base           context.Context // parent of all requests; ends after their connections
	cancelRequests context.CancelFunc
	closing        context.Context // ends with Close
	close          context.CancelFunc

	started atomic.Bool
	serving sync.Mutex // held by Serve, so that Close can wait for it
}

// New returns a server for the listener l, which it owns from then on. It serves nothing before
// Serve. The caller must call Serve or Close. l should come from Listen. The connections that it
// accepts must be comparable, as pointers are.
func New(l net.Listener, o Options) *Server {
	s := &Server{name: o.Name, listener: listener{l}, conns: newConnections(), grace: o.Grace,
		log: o.Logger, idle: make(chan struct{}, 1)}
	s.accepts = newLimiter(s.listener, o.Connections, o.Stalls.Timeout)
	if o.TLS != nil {
		s.accepts = tls.NewListener(s.accepts, o.TLS)
	}
	s.base, s.cancelRequests = context.WithCancel(context.Background())
	s.closing, s.close = context.WithCancel(context.Background())
	handler := s.onConnection(resetUnfinished(readBeforeClose(o.Stalls.Wrap(o.Handler))))
	configure := func() *http.Server { return s.configure(o, handler) }
	s.hijacked = &hijackedConns{configure: configure, conns: s.conns, http2: o.ClearHTTP2,
		tunnels: o.Tunnels, servers: make(map[*http.Server]bool)}
	s.http = s.configure(o, s.hijacked.wrap(handler))
	s.http.ConnState = s.onConnState
	return s
}

// configure returns an http.Server with the limits of the options.
func (s *Server) configure(o Options, handler http.Handler) *http.Server {
	return &http.Server{
		Handler:     s.count(handler),
		ConnContext: withRoute,
		HTTP2: &http.HTTP2Config{MaxConcurrentStreams: maxStreams,
			WriteByteTimeout: o.WriteTimeout},
		ReadHeaderTimeout: o.ReadHeaderTimeout,
		IdleTimeout:       o.IdleTimeout,
		MaxHeaderBytes:    o.MaxHeaderBytes,
		WriteTimeout:      o.WriteTimeout,
		// Requests outlive Serve's context, so that a drain can finish them.
		BaseContext: func(net.Listener) context.Context { return s.base },
		ErrorLog:    slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),
	}
}

// count tracks running calls of next, so that halt can wait for them.
func (s *Server) count(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.running.Add(1)
		defer func() {
			if s.running.Add(-1) == 0 && s.base.Err() != nil {
				syncs.Notify(s.idle)
			}
		}()
		next.ServeHTTP(w, r)
	})
}

// onConnState records a connection's state, as http.Server.ConnState. At the end of a response it
// sends the buffered bytes.
func (s *Server) onConnState(c net.Conn, state http.ConnState) {
	if held, ok := c.(*conn); ok && state == http.StateIdle {
		_ = held.flush() // the next read fails too
	}
	s.conns.setState(c, state)
}

// Addr returns the listener's address.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// onConnection marks the connection as busy while next runs. A draining server asks the client to
// send no more requests on it.
func (s *Server) onConnection(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c := routeOf(r).conn; c != nil && c.slot != nil {
			c.slot.addHandlers(1)
			defer c.slot.addHandlers(-1)
		}
		s.noteAnnouncement(r)
		if s.draining.Load() {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// Serve handles requests until ctx ends or Close is called. When ctx ends, it accepts the
// established connections and refuses new ones. It answers running and arriving requests for at
// most Options.Grace, cuts the rest, and returns nil. It may be called once. An error means that
// the listener failed, or that a handler did not end after its request was cut.
func (s *Server) Serve(ctx context.Context) error {
	if s.started.Swap(true) {
		return fmt.Errorf("serve %s on %s: already served", s.name, s.Addr())
	}
	s.serving.Lock()
	defer s.serving.Unlock()
	var failure error
	accepting := make(chan struct{})
	go func() {
		defer close(accepting)
		failure = s.http.Serve(s.accepts)
	}()
	select {
	case <-accepting:
	case <-ctx.Done():
		s.drain(accepting)
	case <-s.closing.Done():
	}
	stopped := ctx.Err() != nil || s.closing.Err() != nil
	err := s.halt()
	<-accepting
	if !stopped {
		err = errors.Join(fmt.Errorf("serve %s on %s: %w", s.name, s.Addr(), failure), err)
	}
	return err
}

// drain ends the listener and waits until no connection is open, for at most the grace period or
// until Close.
func (s *Server) drain(accepting <-chan struct{}) {
	ctx, cancel := context.WithTimeout(s.closing, s.grace)
	defer cancel()
	s.awaitAnnounced(ctx)
	began := time.Now()
	s.draining.Store(true)
	if err := s.listener.end(); err != nil && !errors.Is(err, net.ErrClosed) {
		s.log.Warn("could not end the listener", "server", s.name, "error", err)
		return
	}
	select {
	case <-accepting:
	case <-ctx.Done():
	}
	s.hijacked.sendGoAway()
	tick := time.NewTicker(drainStep)
	defer tick.Stop()
	for open := s.conns.closeIdle(began); open > 0; open = s.conns.closeIdle(began) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			s.log.Warn("drain ended early", "server", s.name, "after", time.Since(began),
				"connections", open)
			return
		}
	}
}

// halt cuts the open connections and waits for the handlers. The connections must close before the
// handlers are cancelled, because otherwise their partial output would look complete.
func (s *Server) halt() error {
	err := s.http.Close()
	s.hijacked.close()
	s.cancelRequests()
	for timeout := time.After(handlerGrace); s.running.Load() > 0; {
		select {
		case <-s.idle:
		case <-timeout:
			return fmt.Errorf("stop %s on %s: %d requests are still running %s after they were cancelled",
				s.name, s.Addr(), s.running.Load(), handlerGrace)
		}
	}
	if err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("stop %s on %s: %w", s.name, s.Addr(), err)
	}
	return nil
}

// Close stops serving immediately, frees the port and waits until Serve has returned. For a drain,
// end Serve's context first. Close may be called more than once.
func (s *Server) Close() error {
	s.close()
	err := s.listener.Close()
	s.serving.Lock()
	defer s.serving.Unlock()
	if err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("close listener of %s: %w", s.name, err)
	}
	return nil
}
