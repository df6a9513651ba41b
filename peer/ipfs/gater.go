package ipfs

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/ipfs/go-datastore"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p-kad-dht/amino"
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	golibp2p "github.com/libp2p/go-libp2p"
)

// forgetPublicPeers deletes the peers that kubo and the public DHT have saved, and would dial.
func forgetPublicPeers(ctx context.Context, store datastore.Datastore) error {
	routingTable := datastore.NewKey("/kad-dht/routing-table" + string(amino.ProtocolID))
	return errors.Join(store.Delete(ctx, core.TempBootstrapPeersKey), store.Delete(ctx, routingTable))
}

// nodeGater exempts the members' nodes from Swarm.AddrFilters.
//
// It also makes a private node refuse connections from the public network, whose peers remember its
// address after it has left. Members' nodes and peers under Peering may connect from anywhere.
type nodeGater struct {
	connmgr.ConnectionGater                               // kubo's, with Swarm.AddrFilters
	node                    atomic.Pointer[core.IpfsNode] // nil during startup
	refusesPublic           bool
}

// install returns a host with this gater around kubo's. The host dials members with a memberTCP.
func (g *nodeGater) install(build libp2p.HostOption) libp2p.HostOption {
	return func(id peer.ID, known peerstore.Peerstore, all ...golibp2p.Option) (host.Host, error) {
		all = append(all, dialMembersFromEphemeralPorts(g.isMember))
		return build(id, known, append(all, func(c *golibp2p.Config) error {
			g.ConnectionGater, c.ConnectionGater = c.ConnectionGater, g
			if len(c.PSK) > 0 { // every node with the swarm.key belongs to the private network
				g.refusesPublic = false
			}
			return nil
		})...)
	}
}

// InterceptAddrDial implements connmgr.ConnectionGater.
func (g *nodeGater) InterceptAddrDial(id peer.ID, addr ma.Multiaddr) bool {
	return g.ConnectionGater.InterceptAddrDial(id, addr) || g.isMember(id)
}

// InterceptAccept implements connmgr.ConnectionGater. Only the handshake identifies a member, so
// InterceptSecured applies the filters.
func (*nodeGater) InterceptAccept(network.ConnMultiaddrs) bool { return true }

// InterceptSecured implements connmgr.ConnectionGater.
func (g *nodeGater) InterceptSecured(dir network.Direction, id peer.ID,
	conn network.ConnMultiaddrs) bool {
	if !g.ConnectionGater.InterceptSecured(dir, id, conn) {
		return g.isMember(id)
	}
	return !g.refusesPublic || dir == network.DirOutbound ||
		!manet.IsPublicAddr(conn.RemoteMultiaddr()) || g.expects(id)
}

func (g *nodeGater) expects(id peer.ID) bool {
	node := g.node.Load()
	return g.isMember(id) || node != nil &&
		slices.ContainsFunc(node.Peering.ListPeers(), func(p peer.AddrInfo) bool { return p.ID == id })
}

// isMember is IsMember, once the node has started.
func (g *nodeGater) isMember(id peer.ID) bool {
	node := g.node.Load()
	return node != nil && IsMember(node, id)
}

// isDown reports whether a node belongs to a member that is down.
func (g *nodeGater) isDown(id peer.ID) bool {
	node := g.node.Load()
	if node == nil {
		return false
	}
	members, err := Members(node)
	return err == nil && members.IsDown(id)
}
