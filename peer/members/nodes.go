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
func (m *Membership) Nodes(ctx context.Context) (map[peer.ID][]clusterapi.Multiaddr, error) {
	if _, err := m.o.Consensus.RaftConfig.Peers(ctx); err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	nodes := make(map[peer.ID][]clusterapi.Multiaddr)
	ids, hellos := m.memberHellos(ctx)
	for i, s := range hellos {
		if len(s.NodeAddrs) > 0 && !s.Capacity.Edge {
			nodes[ids[i]] = preferPublic(s.NodeAddrs)
		}
	}
	return nodes, nil
}

// nodeOf returns the ID of a peer's node, or "" if it is unknown. A peer sends a hello before it
// writes its record, and records of releases before 0.5 name no node.
func (cs *Contacts) nodeOf(id peer.ID, book map[peer.ID]member) peer.ID {
	return cmp.Or(book[id].Node, cs.get(id).Node)
}

// admitNodes admits the recorded nodes to the block exchange, and bans those of removed peers.
func (m *Membership) admitNodes(book map[peer.ID]member) {
	for node, owner := range m.Contacts.nodeOwners(book) {
		if owner.ID != m.o.Host.ID() {
			m.links.setBanned(owner.ID, node, owner.Removed)
			m.links.admitRecorded(node, owner)
		}
	}
}

// nodeOwners maps each known node to the record of the peer that runs it. A peer that returns under
// a new ID keeps its node, so two records may name one node. A record that is not marked as removed
// then wins.
func (cs *Contacts) nodeOwners(book map[peer.ID]member) map[peer.ID]member {
	owners := make(map[peer.ID]member)
	for id, record := range book {
		node := cs.nodeOf(id, book)
		if owner, taken := owners[node]; node != "" && (!taken || owner.Removed) {
			owners[node] = record
		}
	}
	return owners
}

// UnreachableNodes returns the names of the connected members whose nodes this peer's node cannot
// reach.
func (m *Membership) UnreachableNodes(ctx context.Context) (names []string) {
	ids, hellos := m.memberHellos(ctx)
	for i, s := range hellos {
		if m.links.unreachable(s.Hello) && m.Contacts.Responds(ids[i]) {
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
