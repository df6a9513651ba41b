package overview_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/overview"
	"github.com/underlay/underlay/test/proxytest"
)

// The graph has the format of IPFS Cluster. A peer that does not respond appears only as a member.
func TestGraph(t *testing.T) {
	n := proxytest.NewNetwork()
	a, b, node := n.Join(t, "a").ID(), n.Join(t, "b").ID(), n.Join(t, "node").ID()
	g := overview.Graph(a, link.Replies[api.Links]{All: []link.Reply[api.Links]{
		{ID: a, Name: "a", Value: api.Links{Peers: []string{b.String(), "nonsense"},
			Node: node.String(), Swarm: []string{b.String()}}},
		{ID: b, Name: "b", Err: errors.New("no route")},
	}})
	here, there := a.String(), b.String()
	if g.ClusterID != a || g.IDtoPeername[here] != "a" || g.ClustertoIPFS[here] != node ||
		!g.ClusterTrustLinks[there] {
		t.Errorf("%+v", g)
	}
	if !slices.Equal(g.ClusterLinks[here], []peer.ID{b}) || !slices.Equal(g.IPFSLinks[node.String()],
		[]peer.ID{b}) {
		t.Errorf("links: %+v", g)
	}
	if links, known := g.ClusterLinks[there]; !known || len(links) > 0 || len(g.ClustertoIPFS) != 1 ||
		len(g.IDtoPeername) != 1 {
		t.Errorf("peer without an answer: %+v", g)
	}
}
