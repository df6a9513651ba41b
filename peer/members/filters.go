package members

import (
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/consensus/capability"
)

// allNodeAddrs returns the addresses at which members dial the sender's node.
func (h Hello) allNodeAddrs() []clusterapi.Multiaddr {
	return slices.Concat(h.NodeAddrs, h.UnannouncedAddrs)
}

// UnfilterableAddrs returns the addresses of the members' nodes if one of those nodes applies its
// address filters to members too. Members without a hello since the start of this peer do not
// count.
func (p *Membership) UnfilterableAddrs(ctx context.Context) (addrs []ma.Multiaddr) {
	_, hellos := p.memberHellos(ctx)
	if !slices.ContainsFunc(hellos, func(g receivedHello) bool {
		return g.Node != "" && g.Capability < capability.Keepalive
	}) {
		return nil
	}
	for _, g := range hellos {
		for _, addr := range preferPublic(g.allNodeAddrs()) {
			addrs = append(addrs, addr.Value())
		}
	}
	return addrs
}
