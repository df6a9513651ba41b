package liveness

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	basichost "github.com/libp2p/go-libp2p/p2p/host/basic"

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
	usual := basichost.DefaultNegotiationTimeout // libp2p has no option for it
	basichost.DefaultNegotiationTimeout = time.Hour
	t.Cleanup(func() { basichost.DefaultNegotiationTimeout = usual })
	var conns []network.Conn
	for _, transport := range []string{"tcp/0", "tcp/0/ws", "udp/0/quic-v1",
		"udp/0/quic-v1/webtransport"} {
		conns = append(conns, connect(t, "/ip4/127.0.0.1/"+transport))
	}
	var m Monitor
	defer m.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	testkit.Await(t, "all connections are pinged", func() bool {
		m.PingIdle(ctx, conns)
		return !slices.ContainsFunc(conns,
			func(c network.Conn) bool { return m.conns[c].pinged.IsZero() })
	})
	m.Wait()
	if ctx.Err() != nil {
		t.Error("a ping has waited for a minute")
	}
	for _, conn := range conns {
		if state := m.conns[conn]; !state.times().received.After(state.pinged) {
			t.Errorf("no answer on %s", conn.RemoteMultiaddr())
		}
	}
}
