package members

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Nodes returns the addresses of the storing members' IPFS nodes, by member. Each ends with the
// node's identity. If a node has public addresses, only those are returned. Members without a hello
// since the start of this peer are missing.
func (p *Membership) Nodes(ctx context.Context) (map[peer.ID][]clusterapi.Multiaddr, error) {
	if _, err := p.o.Consensus.RaftConfig.Peers(ctx); err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	nodes := make(map[peer.ID][]clusterapi.Multiaddr)
	ids, hellos := p.memberHellos(ctx)
	for i, s := range hellos {
		if len(s.NodeAddrs) > 0 && !s.Capacity.Edge {
			nodes[ids[i]] = preferPublic(s.NodeAddrs)
		}
	}
	return nodes, nil
}

// nodeOf returns the ID of a peer's node, or "" if it is unknown. A peer sends a hello before it
// writes its record, and records of releases before 0.5 name no node.
func (t *Contacts) nodeOf(id peer.ID, book map[peer.ID]member) peer.ID {
	return cmp.Or(book[id].Node, t.get(id).Node)
}

// admitNodes admits the recorded nodes to the block exchange, and bans those of removed peers.
func (p *Membership) admitNodes(book map[peer.ID]member) {
	for node, owner := range p.Contacts.nodeOwners(book) {
		if owner.ID != p.o.Host.ID() {
			p.links.setBanned(owner.ID, node, owner.Removed)
			p.links.admitRecorded(node, owner)
		}
	}
}

// nodeOwners maps each known node to the record of the peer that runs it. A peer that returns under
// a new ID keeps its node, so two records may name one node. A record that is not marked as removed
// then wins.
func (t *Contacts) nodeOwners(book map[peer.ID]member) map[peer.ID]member {
	owners := make(map[peer.ID]member)
	for id, record := range book {
		node := t.nodeOf(id, book)
		if owner, taken := owners[node]; node != "" && (!taken || owner.Removed) {
			owners[node] = record
		}
	}
	return owners
}

// UnreachableNodes returns the names of the connected members whose nodes this peer's node cannot
// reach.
func (p *Membership) UnreachableNodes(ctx context.Context) (names []string) {
	ids, hellos := p.memberHellos(ctx)
	for i, s := range hellos {
		if p.links.unreachable(s.Hello) && p.Contacts.Responds(ids[i]) {
			names = append(names, cmp.Or(s.Name, ids[i].String()))
		}
	}
	slices.Sort(names)
	return names
}

// preferPublic returns the public addresses among addrs, or all of addrs if none is public.
func preferPublic(addrs []clusterapi.Multiaddr) []clusterapi.Multiaddr {
	var public []clusterapi.Multiaddr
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

// allNodeAddrs returns the addresses at which members dial the sender's node.
func (h Hello) allNodeAddrs() []clusterapi.Multiaddr {
	return slices.Concat(h.NodeAddrs, h.UnannouncedAddrs)
}
