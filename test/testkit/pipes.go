package testkit

import (
	"context"
	"net"
	"net/http"
	"sync"
)

// Pipes is a listener without a network, for tests with the virtual clock of synctest.
type Pipes struct {
	incoming chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

// NewPipes returns a listener. Call it inside the synctest bubble that uses the listener.
func NewPipes() *Pipes { return &Pipes{incoming: make(chan net.Conn), closed: make(chan struct{})} }

// Dial waits until a server accepts a new connection, and returns the client's end.
func (p *Pipes) Dial() net.Conn {
	client, server := net.Pipe()
	p.incoming <- server
	return client
}

// Transport returns a transport that sends all requests to the listener, whatever their host.
func (p *Pipes) Transport() *http.Transport {
	return &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) { return p.Dial(), nil }}
}

// Accept implements net.Listener.
func (p *Pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.incoming:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (p *Pipes) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

// Addr implements net.Listener.
func (p *Pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipes", Net: "pipe"} }
