package liveness

import (
	"context"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/test/testkit"
)

// connect returns a connection to a host that does not use this package.
func connect(t *testing.T, listen string) network.Conn {
	open := func(options ...libp2p.Option) host.Host {
		h, err := libp2p.New(append(options, libp2p.ListenAddrStrings(listen))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { h.Close() })
		return h
	}
	here, there := open(libp2p.DefaultMuxers, RecordActivity), open()
	testkit.Must(t, here.Connect(t.Context(), *host.InfoFromHost(there)))
	return here.Network().Conns()[0]
}

// The other side must reply at once, and not when its wait for a protocol's name times out.
func TestEveryTransportAnswersPings(t *testing.T) {
	var conns []network.Conn
	for _, transport := range []string{"tcp/0", "tcp/0/ws", "udp/0/quic-v1",
		"udp/0/quic-v1/webtransport"} {
		conns = append(conns, connect(t, "/ip4/127.0.0.1/"+transport))
	}
	var m Monitor
	defer m.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for _, conn := range conns {
		testkit.Eventually(t, time.Minute, "an answer on "+conn.RemoteMultiaddr().String(), func() bool {
			m.PingIdle(ctx, conns)
			took := m.conns[conn].times().received.Sub(m.conns[conn].pinged)
			return took > 0 && took < suspectAfter
		})
	}
}
