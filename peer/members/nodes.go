package members

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Nodes returns the addresses of the members' IPFS nodes, by member. Each address ends with the
// node's identity. If a node has public addresses, only those are returned. Members without a
// greeting since the start of this peer are missing.
func (p *Others) Nodes(ctx context.Context) (map[peer.ID][]api.Multiaddr, error) {
	members, err := p.o.Consensus.Peers(ctx)
	if err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	met := p.nodes()
	met[p.o.Host.ID()] = p.hello(ctx).NodeAddrs
	nodes := make(map[peer.ID][]api.Multiaddr, len(members))
	for _, id := range members {
		if addrs := met[id]; len(addrs) > 0 {
			nodes[id] = reachable(addrs)
		}
	}
	return nodes, nil
}

// Unmet returns the names of the connected members whose nodes this peer's node cannot reach.
func (p *Others) Unmet(ctx context.Context) (names []string) {
	ids, greetings := p.memberGreetings(ctx)
	for i, s := range greetings {
		if p.links.unreachable(s.Hello) && p.Connected(ids[i]) {
			names = append(names, cmp.Or(s.Name, ids[i].String()))
		}
	}
	slices.Sort(names)
	return names
}

// reachable returns the public addresses, or all addresses if there are none.
func reachable(addrs []api.Multiaddr) []api.Multiaddr {
	var public []api.Multiaddr
	for _, a := range addrs {
		if manet.IsPublicAddr(a.Value()) {
			public = append(public, a)
		}
	}
	if len(public) > 0 {
		return public
	}
	return addrs
}

// nodes returns where the nodes of the peers listen that were met.
func (p *Others) nodes() map[peer.ID][]api.Multiaddr {
	p.mu.Lock()
	defer p.mu.Unlock()
	nodes := make(map[peer.ID][]api.Multiaddr)
	for _, a := range p.peers {
		if a.hello.Node != "" {
			nodes[a.id] = a.hello.NodeAddrs
		}
	}
	return nodes
}
