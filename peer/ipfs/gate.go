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
	manet "github.com/multiformats/go-multiaddr/net"

	golibp2p "github.com/libp2p/go-libp2p"
)

// forgetPublicPeers deletes the peers that kubo and the public DHT have saved, and would dial.
func forgetPublicPeers(ctx context.Context, store datastore.Datastore) error {
	routingTable := datastore.NewKey("/kad-dht/routing-table" + string(amino.ProtocolID))
	return errors.Join(store.Delete(ctx, core.TempBootstrapPeersKey), store.Delete(ctx, routingTable))
}

// privateGater makes a private node refuse connections from the public network. Public peers
// remember its address after it has left. Members' nodes and peers under Peering may connect from
// anywhere.
type privateGater struct {
	connmgr.ConnectionGater                               // kubo's, with Swarm.AddrFilters
	node                    atomic.Pointer[core.IpfsNode] // nil during startup
}

// host creates the node's host as kubo does, with this gater installed.
func (g *privateGater) host(id peer.ID, known peerstore.Peerstore,
	options ...golibp2p.Option) (host.Host, error) {
	return libp2p.DefaultHostOption(id, known, append(options, func(c *golibp2p.Config) error {
		g.ConnectionGater, c.ConnectionGater = c.ConnectionGater, g
		return nil
	})...)
}

// InterceptSecured implements connmgr.ConnectionGater.
func (g *privateGater) InterceptSecured(dir network.Direction, id peer.ID,
	conn network.ConnMultiaddrs) bool {
	return g.ConnectionGater.InterceptSecured(dir, id, conn) &&
		(dir == network.DirOutbound || !manet.IsPublicAddr(conn.RemoteMultiaddr()) || g.expects(id))
}

func (g *privateGater) expects(id peer.ID) bool {
	node := g.node.Load()
	return g.isMember(id) || node != nil &&
		slices.ContainsFunc(node.Peering.ListPeers(), func(p peer.AddrInfo) bool { return p.ID == id })
}

// isMember is IsMember, once the node has started.
func (g *privateGater) isMember(id peer.ID) bool {
	node := g.node.Load()
	return node != nil && IsMember(node, id)
}

// isAway reports whether a node belongs to a member that is down.
func (g *privateGater) isAway(id peer.ID) bool {
	node := g.node.Load()
	if node == nil {
		return false
	}
	members, err := Members(node)
	return err == nil && members.Away(id)
}
