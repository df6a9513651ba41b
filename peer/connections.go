package peer

import (
	"context"
	"fmt"

	"github.com/libp2p/go-libp2p/core/network"

	wire "github.com/underlay/underlay/api"
)

// Links lists the current connections of this peer and of its node. It calls no other peer.
func (p *Peer) Links(ctx context.Context) (wire.Links, error) {
	found := wire.Links{Node: p.node.Identity.String(), Peers: []string{}, Swarm: []string{}}
	names, err := p.Names(ctx)
	if err != nil {
		return found, err
	}
	for id := range names {
		if id != p.ID() && p.host.Network().Connectedness(id) == network.Connected {
			found.Peers = append(found.Peers, id.String())
		}
	}
	swarm, err := p.connector.SwarmPeers(ctx)
	if err != nil {
		return found, fmt.Errorf("list the connections of the node: %w", err)
	}
	for _, id := range swarm {
		found.Swarm = append(found.Swarm, id.String())
	}
	return found, nil
}
