package webget

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/underlay/underlay/internal/reach"
)

const (
	// DefaultPatience is the usual limit for the silence of a connection.
	DefaultPatience = time.Minute
	connectLimit    = 10 * time.Second
	idleConnections = 64 // for each host
)

// NewClient returns a client that connects only to allowed addresses, even after a redirect. A
// request fails when its connection is silent for a minute.
func NewClient(rule reach.Rule) *http.Client { return NewPatientClient(&rule, DefaultPatience) }

// NewPatientClient is [NewClient] with another limit for silence. A nil rule allows any address.
func NewPatientClient(rule *reach.Rule, patience time.Duration) *http.Client {
	dialer := &net.Dialer{Timeout: connectLimit}
	if rule != nil {
		dialer.Control = rule.Control
	}
	return &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: idleConnections,
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return idleTimeoutConn{conn, patience}, nil
		}}}
}

// idleTimeoutConn is a connection that fails when neither side sends anything.
type idleTimeoutConn struct {
	net.Conn
	patience time.Duration
}

func (c idleTimeoutConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.patience)) // Read reports a closed connection
	return c.Conn.Read(p)
}

func (c idleTimeoutConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.patience)) // so does Write
	return c.Conn.Write(p)
}
