package ipfs

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/bootstrap"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	"github.com/libp2p/go-libp2p/p2p/net/conngater"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/hosttest"
)

// A node that has left the public network does not dial its former peers there.
func TestPrivateNodeForgetsPublicPeers(t *testing.T) {
	stranger := hosttest.New(t)
	var connections atomic.Int32
	stranger.Network().Notify(&network.NotifyBundle{ConnectedF: func(network.Network, network.Conn) {
		connections.Add(1)
	}})

	dir := t.TempDir() + "/ipfs"
	open := func(public bool) *core.IpfsNode {
		node, err := Open(t.Context(), Options{Dir: dir, Public: public, CloseTimeout: 10 * time.Second,
			BuildConfig: buildConfig(func(conf *kuboconfig.Config) error {
				leavePublicNetwork(conf) // because the test has its own public network
				if public {              // unreachable, but without any the node would not reconnect
					conf.Bootstrap = []string{"/ip4/127.0.0.1/tcp/1/p2p/" + test.RandPeerIDFatal(t).String()}
				}
				conf.Internal.BackupBootstrapInterval = kuboconfig.NewOptionalDuration(10 * time.Millisecond)
				return nil
			})})
		if err == nil {
			err = node.Bootstrap(bootstrap.DefaultBootstrapConfig) // returns after the first round of dials
		}
		testkit.Must(t, err)
		return node
	}
	node := open(true)
	if err := node.PeerHost.Connect(t.Context(), peer.AddrInfo{ID: stranger.ID(),
		Addrs: stranger.Addrs()}); err != nil {
		t.Fatal(err)
	}
	testkit.Await(t, "the node remembers the peer", func() bool {
		there, err := node.Repo.Datastore().Has(t.Context(), core.TempBootstrapPeersKey)
		return err == nil && there
	})
	closeNode(t, node)

	connections.Store(0)
	closeNode(t, open(true))
	if connections.Load() == 0 {
		t.Error("a public node does not return to the peers that it remembers")
	}
	connections.Store(0)
	closeNode(t, open(false))
	if n := connections.Load(); n > 0 {
		t.Errorf("the private node has dialed the public peer %d times", n)
	}
}

// A private node refuses connections from the public network. Members' nodes and peers in its
// configuration may connect.
func TestPrivateNodeRefusesStrangers(t *testing.T) {
	filters, err := conngater.NewBasicConnectionGater(nil)
	testkit.Must(t, err)
	node := newNode(t)
	members, err := Members(node)
	testkit.Must(t, err)
	member, peered, stranger := test.RandPeerIDFatal(t), test.RandPeerIDFatal(t),
		test.RandPeerIDFatal(t)
	members.Admit(member, "")
	node.Peering.AddPeer(peer.AddrInfo{ID: peered})
	g := &nodeGater{ConnectionGater: filters, refusesPublic: true}
	g.node.Store(node)

	const public, private = "/ip4/8.8.8.8/tcp/4001", "/ip4/10.0.0.7/tcp/4001"
	for _, c := range []struct {
		name   string
		from   peer.ID
		addr   string
		dir    network.Direction
		refuse bool
	}{
		{"stranger", stranger, public, network.DirInbound, true},
		{"neighbour", stranger, private, network.DirInbound, false},
		{"stranger that was dialed", stranger, public, network.DirOutbound, false},
		{"member", member, public, network.DirInbound, false},
		{"peered", peered, public, network.DirInbound, false},
	} {
		if got := g.InterceptSecured(c.dir, c.from, remote{ma.StringCast(c.addr)}); got == c.refuse {
			t.Errorf("%s: accepted: %t", c.name, got)
		}
	}
}

// remote is the far end of a connection.
type remote struct{ addr ma.Multiaddr }

func (r remote) LocalMultiaddr() ma.Multiaddr  { return r.addr }
func (r remote) RemoteMultiaddr() ma.Multiaddr { return r.addr }
