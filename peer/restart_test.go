package peer

import (
	"context"
	"net"
	"path/filepath"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/network"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/relaytest"
)

// behindRelay makes a relay the only way to the peer's node.
func behindRelay(t testing.TB, o *Options) *relaytest.Relay {
	t.Helper()
	listen := freePorts(t, 1)[0]
	r := new(relaytest.Relay)
	announce := r.Forward(t, listen)
	o.ConfigureIPFS = func(conf *kuboconfig.Config) error {
		for addrs, addr := range map[*[]string]string{&conf.Addresses.Swarm: listen,
			&conf.Addresses.Announce: announce} {
			tcp, err := net.ResolveTCPAddr("tcp", addr)
			if err != nil {
				return err
			}
			m, err := manet.FromNetAddr(tcp)
			if err != nil {
				return err
			}
			*addrs = []string{m.String()}
		}
		return nil
	}
	return r
}

// keepStreams opens streams on the connections to the other node, because a node prefers the
// connection with most streams.
func (r *runningPeer) keepStreams(other *runningPeer) {
	r.t.Helper()
	var conns []network.Conn
	eventually(r.t, "the nodes are connected", func() bool {
		conns = r.Node().PeerHost.Network().ConnsToPeer(other.Node().Identity)
		return len(conns) > 0
	})
	for range 10 {
		if _, err := conns[0].NewStream(authz.AsOperator(r.t.Context())); err != nil {
			r.t.Fatal(err)
		}
	}
}

// fetches checks that the peer's node gets a block that only the other one has.
func (r *runningPeer) fetches(name string, from *runningPeer) {
	r.t.Helper()
	root := merkledag.NodeWithData([]byte(name))
	testkit.Must(r.t, from.Node().DAG.Add(r.t.Context(), root))
	ctx, cancel := context.WithTimeout(authz.AsOperator(r.t.Context()), waitTimeout)
	defer cancel()
	if _, err := r.Node().DAG.Get(ctx, root.Cid()); err != nil {
		r.t.Errorf("fetch a block that is %s: %v", name, err)
	}
}

// After a power cut a peer exchanges blocks with the others at once, although they still have its
// old connections.
func TestNodesOfARestartedPeerMeetAnew(t *testing.T) {
	t.Parallel()
	dir, addrs := t.TempDir(), freePorts(t, 2)
	stays, leaves := testOptions(filepath.Join(dir, "stays"), addrs[0], addrs...),
		testOptions(filepath.Join(dir, "leaves"), addrs[1], addrs...)
	roads := []*relaytest.Relay{behindRelay(t, &stays), behindRelay(t, &leaves)}
	a, b := startPeer(t, stays), startPeer(t, leaves)
	a.awaitReady()
	b.awaitReady()
	a.fetches("on the second before", b)
	b.fetches("on the first before", a)
	a.keepStreams(b)

	for _, r := range roads {
		r.Cut()
	}
	b.stop()
	b = startPeer(t, leaves)
	b.awaitReady()
	a.awaitReady()
	b.fetches("on the first after", a)
	a.fetches("on the second after", b)
}
