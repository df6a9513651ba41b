// Package relaytest forwards TCP connections on loopback, and can delay, count and drop their
// bytes. It ends TCP on both sides, so it imitates no loss, slow start or limit of bandwidth.
package relaytest

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// A connection has up to maxChunks reads in transit in each direction. That is far more than the
// windows of the relayed protocols allow.
const (
	maxChunks    = 1 << 14
	maxChunkSize = 256 << 10
)

// Relay forwards connections to servers. Its zero value adds no delay. Any goroutine may call its
// methods.
type Relay struct {
	// Source is the address from which the relay dials, or nil for any. Set it before Forward.
	Source net.IP

	roundTrip              atomic.Int64 // a time.Duration
	cuts                   atomic.Int64
	toServers, fromServers atomic.Int64
}

// SetRoundTrip delays all further bytes by half of d in each direction.
func (r *Relay) SetRoundTrip(d time.Duration) { r.roundTrip.Store(int64(d)) }

// Bytes returns the numbers of bytes that the relay has received for and from the servers.
func (r *Relay) Bytes() (toServers, fromServers int64) {
	return r.toServers.Load(), r.fromServers.Load()
}

// Cut makes the open connections carry nothing, as after a power cut of the other end. They stay
// open, and new connections work.
func (r *Relay) Cut() { r.cuts.Add(1) }

// Forward returns a new address that leads to a server until the test ends. Both are host:port.
func (r *Relay) Forward(t testing.TB, server string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background()) // outlives later cleanups
	var running sync.WaitGroup
	running.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			running.Go(func() { r.serve(ctx, client, server) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		cancel()
		running.Wait()
	})
	return l.Addr().String()
}

func (r *Relay) serve(ctx context.Context, client net.Conn, address string) {
	defer client.Close()
	cuts := r.cuts.Load()
	syncs.Sleep(ctx, time.Duration(r.roundTrip.Load())) // the handshake of TCP
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: r.Source}}
	server, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	stop := context.AfterFunc(ctx, func() {
		client.Close()
		server.Close()
	})
	defer stop()
	up, down := make(chan chunk, maxChunks), make(chan chunk, maxChunks)
	var copying sync.WaitGroup
	copying.Go(func() { r.receive(client, up, &r.toServers) })
	copying.Go(func() { r.receive(server, down, &r.fromServers) })
	copying.Go(func() { r.deliver(server, up, cuts) })
	copying.Go(func() { r.deliver(client, down, cuts) })
	copying.Wait()
}

// chunk has the bytes of one read.
type chunk struct {
	data []byte
	due  time.Time
}

func (r *Relay) receive(from net.Conn, queue chan<- chunk, count *atomic.Int64) {
	defer close(queue)
	for buf := make([]byte, maxChunkSize); ; {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		count.Add(int64(n))
		queue <- chunk{bytes.Clone(buf[:n]), time.Now().Add(time.Duration(r.roundTrip.Load()) / 2)}
	}
}

// deliver writes each chunk when it is due, and then closes the connection. It does neither after a
// cut. cuts is the number of cuts before the connection was opened.
func (r *Relay) deliver(to net.Conn, queue <-chan chunk, cuts int64) {
	for c := range queue {
		time.Sleep(time.Until(c.due))
		if r.cuts.Load() == cuts {
			_, _ = to.Write(c.data) // the reader of a broken connection ends both directions
		}
	}
	if r.cuts.Load() == cuts {
		to.Close()
	}
}
