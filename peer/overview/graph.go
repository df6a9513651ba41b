package overview

import (
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/link"
)

// Graph returns all connections in the format of IPFS Cluster, as seen by the queried peer. A peer
// that does not respond appears only as a member.
func Graph(queried peer.ID, links link.Replies[api.Links]) clusterapi.ConnectGraph {
	g := clusterapi.ConnectGraph{
		ClusterID: queried, IDtoPeername: make(map[string]string), IPFSLinks: make(map[string][]peer.ID),
		ClusterLinks:      make(map[string][]peer.ID),
		ClusterTrustLinks: make(map[string]bool), ClustertoIPFS: make(map[string]peer.ID),
	}
	for _, a := range links.All {
		id := a.ID.String()
		g.ClusterTrustLinks[id] = true
		g.ClusterLinks[id] = decodeIDs(a.Value.Peers)
		node, err := peer.Decode(a.Value.Node)
		if a.Err != nil || err != nil {
			continue
		}
		g.IDtoPeername[id] = a.Name
		g.ClustertoIPFS[id] = node
		g.IPFSLinks[node.String()] = decodeIDs(a.Value.Swarm)
	}
	return g
}

// decodeIDs parses peer IDs. It omits invalid ones, which a member of another version may send.
func decodeIDs(ids []string) []peer.ID {
	found := []peer.ID{}
	for _, text := range ids {
		if id, err := peer.Decode(text); err == nil {
			found = append(found, id)
		}
	}
	return found
}
