package ipfs

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/hosttest"
)

func TestOnlyMembersAreDialledFromEphemeralPorts(t *testing.T) {
	node := openNode(t, t.TempDir()+"/ipfs", func(conf *kuboconfig.Config) error {
		conf.Addresses.Swarm = []string{"/ip4/127.0.0.1/tcp/0"}
		return nil
	})
	members, err := Members(node)
	testkit.Must(t, err)
	swarm := node.PeerHost.Network()
	for name, row := range map[string]struct{ member, holePunch, wantListeningPort bool }{
		"member":               {true, false, false},
		"member, hole punched": {true, true, true},
		"stranger":             {false, false, true},
	} {
		ctx, other := t.Context(), hosttest.New(t)
		if row.member {
			members.Admit(other.ID(), other.ID())
		}
		if row.holePunch {
			ctx = network.WithSimultaneousConnect(ctx, true, "test")
		}
		swarm.Peerstore().AddAddrs(other.ID(), other.Addrs(), time.Minute)
		conn, err := swarm.DialPeer(ctx, other.ID())
		testkit.Must(t, err)
		from, listening := conn.LocalMultiaddr(), swarm.ListenAddresses()
		if ma.Contains(listening, from) != row.wantListeningPort {
			t.Errorf("%s: the node dials from %s, and listens on %s", name, from, listening)
		}
	}
}
