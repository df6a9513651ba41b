package ipfs

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/net/conngater"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/test/testkit"
)

func TestTCPIsDialledFirstInAPrivateNetwork(t *testing.T) {
	for _, r := range []struct {
		name  string
		addrs []string
		first string // the only address without delay
	}{
		{"both", []string{"/ip4/10.0.0.7/udp/4001/quic-v1", "/ip4/10.0.0.7/tcp/4001"},
			"/ip4/10.0.0.7/tcp/4001"},
		{"public beside", []string{"/ip4/8.8.8.8/udp/4001/quic-v1", "/ip4/10.0.0.7/tcp/4001"},
			"/ip4/10.0.0.7/tcp/4001"},
		{"public alone", []string{"/ip4/8.8.8.8/udp/4001/quic-v1", "/ip4/8.8.8.8/tcp/4001"},
			"/ip4/8.8.8.8/udp/4001/quic-v1"},
		{"WebSocket", []string{"/ip4/10.0.0.7/udp/4001/quic-v1", "/ip4/10.0.0.7/tcp/4001/ws"},
			"/ip4/10.0.0.7/udp/4001/quic-v1"},
	} {
		var addrs []ma.Multiaddr
		for _, a := range r.addrs {
			addrs = append(addrs, ma.StringCast(a))
		}
		ranked := rankDials(addrs)
		if len(ranked) != len(addrs) {
			t.Errorf("%s: %d addresses became %v", r.name, len(addrs), ranked)
		}
		for _, d := range ranked {
			if (d.Delay == 0) != (d.Addr.String() == r.first) {
				t.Errorf("%s: %s comes after %s", r.name, d.Addr, d.Delay)
			}
		}
	}
}

func TestNodesOfOneMachineAreConnectedOverTCP(t *testing.T) {
	both := func(conf *kuboconfig.Config) error {
		conf.Addresses.Swarm = []string{"/ip4/127.0.0.1/udp/0/quic-v1", "/ip4/127.0.0.1/tcp/0"}
		return nil
	}
	here, there := openNode(t, t.TempDir()+"/here", both), openNode(t, t.TempDir()+"/there", both)
	testkit.Connect(t, here.PeerHost, there.PeerHost)
	for _, conn := range here.PeerHost.Network().ConnsToPeer(there.Identity) {
		if addr := conn.RemoteMultiaddr().String(); !strings.Contains(addr, "/tcp/") ||
			conn.ConnState().Security != "/tls/1.0.0" {
			t.Errorf("the connection is to %s, secured with %s", addr, conn.ConnState().Security)
		}
	}
}

// refusingGater refuses the first TCP connections.
type refusingGater struct {
	connmgr.ConnectionGater
	left atomic.Int64
}

func (r *refusingGater) InterceptAccept(c network.ConnMultiaddrs) bool {
	return !plainTCP(c.LocalMultiaddr()) || r.left.Add(-1) < 0
}

func TestOneFailureOfTCPIsNotForGood(t *testing.T) {
	open := func(options ...libp2p.Option) host.Host {
		h, err := libp2p.New(append(options, libp2p.DisableRelay(),
			libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/udp/0/quic-v1"))...)
		testkit.Must(t, err)
		t.Cleanup(func() { _ = h.Close() })
		return h
	}
	for failures, wantTCP := range map[int64]bool{1: true, 100: false} {
		all, err := conngater.NewBasicConnectionGater(nil)
		testkit.Must(t, err)
		gater := &refusingGater{ConnectionGater: all}
		gater.left.Store(failures)
		from := open(libp2p.SwarmOpts(swarm.WithDialRanker(rankDials)))
		to := open(libp2p.ConnectionGater(gater))
		testkit.Must(t, connectByTCP(t.Context(), from, *host.InfoFromHost(to)))
		if got := from.Network().ConnsToPeer(to.ID())[0].RemoteMultiaddr(); plainTCP(got) != wantTCP {
			t.Errorf("after %d failures of TCP the nodes are connected by %s", failures, got)
		}
	}
}
