package members

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"golang.org/x/time/rate"
)

// relay forwards TCP connections to a host, like a firewall on a line of limited bandwidth.
type relay struct {
	peer.AddrInfo
	accepted atomic.Int64
	up, down direction // towards the host, and back
}

type direction struct {
	forgotten atomic.Int64 // the bytes of this many first connections are dropped
	bandwidth *rate.Limiter
}

const relayPacket = 1500

func newRelay(t *testing.T, to host.Host) *relay {
	l, err := manet.Listen(ma.StringCast("/ip4/127.0.0.1/tcp/0"))
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{AddrInfo: peer.AddrInfo{ID: to.ID(), Addrs: []ma.Multiaddr{l.Multiaddr()}}}
	r.up.bandwidth = rate.NewLimiter(rate.Inf, relayPacket)
	r.down.bandwidth = rate.NewLimiter(rate.Inf, relayPacket)
	var running sync.WaitGroup
	running.Go(func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			defer near.Close()
			far, err := manet.Dial(to.Network().ListenAddresses()[0])
			if err != nil {
				t.Error(err)
				return
			}
			defer far.Close()
			number := r.accepted.Add(1)
			running.Go(func() { r.up.forward(t, number, near, far) })
			running.Go(func() { r.down.forward(t, number, far, near) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		running.Wait()
	})
	return r
}

// forward copies bytes, but not the end of the connection.
func (d *direction) forward(t *testing.T, number int64, from, to net.Conn) {
	for packet := make([]byte, relayPacket); ; {
		n, err := from.Read(packet)
		if err != nil || d.bandwidth.WaitN(t.Context(), n) != nil {
			return
		}
		if number > d.forgotten.Load() {
			_, _ = to.Write(packet[:n]) // the receiver may have closed its end
		}
	}
}

// forget drops all further bytes of the first n connections.
func (r *relay) forget(n int64) {
	r.up.forgotten.Store(n)
	r.down.forgotten.Store(n)
}
