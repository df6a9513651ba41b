package members

import (
	"context"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

func newNode(t testing.TB) *core.IpfsNode {
	t.Helper()
	return ipfstest.Open(t, t.TempDir()+"/ipfs", func(conf *kuboconfig.Config) error {
		conf.Addresses.Swarm = []string{"/ip4/127.0.0.1/udp/0/quic-v1"}
		return nil
	})
}

// An old connection must not be used for a node that was killed and has restarted.
func TestLinksAreToTheProcessThatIsThere(t *testing.T) {
	here, there := newNode(t), newNode(t)
	l, err := newNodeLinks(here, newHost(t))
	testkit.Must(t, err)
	hello := Hello{Node: there.Identity, NodeAddrs: ipfs.Addrs(there), Process: "first"}
	conn := func() network.Conn {
		t.Helper()
		if !l.connected(hello) {
			t.Fatal("the nodes are not connected")
		}
		return here.PeerHost.Network().ConnsToPeer(there.Identity)[0]
	}
	join := func() {
		t.Helper()
		testkit.Must(t, l.connect(t.Context(), "", hello))
	}
	if err := there.PeerHost.Connect(t.Context(), peer.AddrInfo{ID: here.Identity,
		Addrs: here.PeerHost.Addrs()}); err != nil {
		t.Fatal(err)
	}
	testkit.Await(t, "the other has connected by itself", func() bool { return l.connected(hello) })

	early := conn()
	join()
	first := conn()
	if !early.IsClosed() || first.IsClosed() {
		t.Errorf("the connection from before the hello is closed: %t, the next: %t", early.IsClosed(),
			first.IsClosed())
	}
	join()
	if l.noteProcess("", hello); first.IsClosed() {
		t.Error("another hello of the same process has closed the connection")
	}
	hello.Process = "second"
	if l.noteProcess("", hello); !first.IsClosed() {
		t.Error("the connection to the first process is still open")
	}
	join()
	if second := conn(); second == first || second.IsClosed() {
		t.Error("there is no new connection")
	}
}

// A node gets blocks only while its peer is a member: after its first hello or its record, and
// before an operator removes it.
func TestBlocksAreForMembers(t *testing.T) {
	l, err := newNodeLinks(newNode(t), newHost(t))
	testkit.Must(t, err)
	node := testkit.PeerID(t)
	expect := func(when string, want bool) {
		t.Helper()
		if got := l.blocks.Admitted(node); got != want {
			t.Errorf("%s the node is admitted: %t", when, got)
		}
	}
	expect("before a hello", false)
	l.noteProcess("", Hello{Node: node, Process: "first"})
	expect("after a hello", true)
	l.setBanned("", node, true)
	expect("when it is removed", false)
	l.noteProcess("", Hello{Node: node, Process: "second"})
	expect("after another hello", false)
	l.admitRecorded(node, member{})
	expect("with the record of a removed peer", false)
	l.setBanned("", node, false)
	expect("when it is let in again", true)
	node = testkit.PeerID(t)
	l.admitRecorded(node, member{})
	expect("with a record, but before a hello", true)
}

// A node that stays out of reach is reported until it is connected.
func TestNodesOutOfReach(t *testing.T) {
	here, there := newNode(t), newNode(t)
	l, err := newNodeLinks(here, newHost(t))
	testkit.Must(t, err)
	hello := Hello{Node: there.Identity, Process: "first", NodeAddrs: []clusterapi.Multiaddr{
		clusterapi.NewMultiaddrWithValue(ma.StringCast("/ip4/127.0.0.1/udp/9/quic-v1"))}}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := l.connect(ctx, "", hello); err == nil || l.unreachable(hello) {
		t.Errorf("after the first failure, %v, it is reported: %t", err, l.unreachable(hello))
	}
	l.failingSince[there.Identity] = time.Now().Add(-2 * unreachableAfter)
	if !l.unreachable(hello) {
		t.Error("after a long time it is not reported")
	}
	hello.NodeAddrs = ipfs.Addrs(there)
	if err := l.connect(t.Context(), "", hello); err != nil || l.unreachable(hello) {
		t.Errorf("it is connected, %v, and reported: %t", err, l.unreachable(hello))
	}
}
