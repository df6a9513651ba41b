package exchange

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"

	"github.com/underlay/underlay/test/testkit"
)

// newWithFallbacks makes two members whose nodes have fallback hosts, which are connected.
func newWithFallbacks(t testing.TB) (nodes []*node, fallbacks []host.Host) {
	t.Helper()
	nodes, fallbacks = []*node{newNode(t), newNode(t)}, []host.Host{newHost(t), newHost(t)}
	testkit.Connect(t, fallbacks[0], fallbacks[1])
	for i, n := range nodes {
		n.UseFallbackHost(fallbacks[i])
		n.Admit(nodes[1-i].host.ID(), fallbacks[1-i].ID())
	}
	return nodes, fallbacks
}

// streams counts the streams of the protocol on a host.
func streams(h host.Host) (n int) {
	for _, c := range h.Network().Conns() {
		for _, s := range c.GetStreams() {
			if s.Protocol() == Protocol {
				n++
			}
		}
	}
	return n
}

func TestNodesWithoutAConnectionUseTheFallbackHosts(t *testing.T) {
	nodes, fallbacks := newWithFallbacks(t)
	list := makeBlocks(2, 1000)
	nodes[1].put(t, list...)
	if _, _, err := nodes[0].get(t, list[0].Cid()); err != nil {
		t.Fatal(err)
	}
	if n := nodes[0].bitswap.count(); n > 0 {
		t.Errorf("the wider network was asked %d times", n)
	}
	testkit.Connect(t, nodes[0].host, nodes[1].host)
	if _, _, err := nodes[0].get(t, list[1].Cid()); err != nil || streams(nodes[0].host) == 0 {
		t.Errorf("connected nodes do not use their connection: %v", err)
	}
	nodes[1].Expel(nodes[0].host.ID())
	testkit.Eventually(t, 20*time.Second, "a removed member has no streams",
		func() bool { return streams(fallbacks[1]) == 0 })
	if nodes[1].Admitted(fallbacks[0].ID()) {
		t.Error("the fallback host of a removed member is still served")
	}
}

// A member that has lost its blocks has a new node. The old one must not stand for another member.
func TestMemberWithTwoNodesIsCountedOnce(t *testing.T) {
	nodes, fallbacks := newWithFallbacks(t)
	nodes[0].Admit(newHost(t).ID(), fallbacks[1].ID())
	if got := nodes[0].Reachable(); got != 1 {
		t.Errorf("%d members are reachable, want 1", got)
	}
}
