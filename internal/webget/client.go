package webget

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/net/http/httpproxy"

	"github.com/underlay/underlay/internal/reach"
)

const (
	// DefaultIdleTimeout is how long a connection may usually be silent.
	DefaultIdleTimeout = time.Minute
	connectTimeout     = 10 * time.Second
	idleConnections    = 128 // for each host
)

// NewClient returns a client that connects only to allowed addresses, even after a redirect. A
// request fails when its connection is silent for a minute.
//
// All clients follow HTTP_PROXY, HTTPS_PROXY and NO_PROXY, except for loopback. The rule holds
// through a proxy too.
func NewClient(rule reach.Rule) *http.Client {
	return NewClientWithTimeout(&rule, DefaultIdleTimeout)
}

// NewClientWithTimeout is [NewClient] with another idle timeout. A nil rule allows any
// address.
func NewClientWithTimeout(rule *reach.Rule, idleTimeout time.Duration) *http.Client {
	// net/http would read the variables only once in a process.
	return newClient(rule, idleTimeout, httpproxy.FromEnvironment().ProxyFunc())
}

func newClient(rule *reach.Rule, idleTimeout time.Duration, proxyFor proxyFunc) *http.Client {
	dial := (&net.Dialer{Timeout: connectTimeout}).DialContext
	transport := &http.Transport{MaxIdleConnsPerHost: idleConnections,
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return idleTimeoutConn{conn, idleTimeout}, nil
		}}
	if rule == nil {
		transport.Proxy = func(r *http.Request) (*url.URL, error) { return proxyFor(r.URL) }
		return &http.Client{Transport: transport}
	}
	allowed := *rule
	dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		return dialAllowed(ctx, allowed, network, addr)
	}
	return &http.Client{Transport: tunnelTransport{transport, proxyFor}}
}

// idleTimeoutConn is a connection that fails when neither side sends anything.
type idleTimeoutConn struct {
	net.Conn
	idleTimeout time.Duration
}

func (c idleTimeoutConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.idleTimeout)) // Read reports a closed connection
	return c.Conn.Read(p)
}

func (c idleTimeoutConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.idleTimeout)) // so does Write
	return c.Conn.Write(p)
}
