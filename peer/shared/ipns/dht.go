package ipns

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/ipfs/boxo/ipns"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	dhtpb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

// This file finds out whether nodes outside the cluster have a record. The node's routing cannot
// tell, because it reports success even if every node has refused the record.

const (
	// lookupTimeout bounds the search for the nodes that are responsible for a name.
	lookupTimeout = 30 * time.Second
	// replyTimeout bounds the wait for DHT nodes to return a record.
	replyTimeout = 10 * time.Second
)

// network returns the DHT that must store the records, or nil if the node has none.
func (n *Service) network() *dht.IpfsDHT {
	switch both := n.o.Node.DHT; {
	case both == nil || both.WAN == nil:
		return nil
	case n.o.Public || both.WANActive():
		return both.WAN
	default:
		return both.LAN
	}
}

// externalNodes removes the members' nodes from a list.
func (n *Service) externalNodes(ctx context.Context, nodes []peer.ID) []peer.ID {
	nodes = slices.DeleteFunc(nodes, func(id peer.ID) bool { return ipfs.IsMember(n.o.Node, id) })
	if len(nodes) == 0 {
		return nil
	}
	known := n.o.Nodes(ctx) // a member is admitted only after its hello
	return slices.DeleteFunc(nodes, func(id peer.ID) bool { return slices.Contains(known, id) })
}

// hasExternalNodes reports whether the node's DHT has a node outside the cluster.
func (n *Service) hasExternalNodes(ctx context.Context) bool {
	d := n.network()
	return d != nil && len(n.externalNodes(ctx, d.RoutingTable().ListPeers())) > 0
}

// expectsExternalNodes reports whether the settings make the node a part of a wider DHT.
func (n *Service) expectsExternalNodes() bool {
	if n.network() == nil {
		return false
	}
	conf, err := n.o.Node.Repo.Config()
	return n.o.Public || err == nil && len(conf.Bootstrap) > 0
}

// storeExternally sends a record to the network, unless an outside node has it or a better one. It
// returns the record that such a node has afterwards, or nil. The node must have a DHT.
func (n *Service) storeExternally(ctx context.Context, name ipns.Name, raw []byte) []byte {
	d := n.network()
	limited, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	// After an error the list has the nodes that were found until then.
	nodes, _ := d.GetClosestPeers(limited, string(name.RoutingKey()))
	nodes = n.externalNodes(ctx, nodes)
	if held := n.queryRecord(ctx, d, nodes, name, raw); held != nil {
		return held
	}
	n.send(ctx, name, raw)
	return n.queryRecord(ctx, d, nodes, name, raw)
}

// queryRecord asks nodes for the record of a name. It returns the first reply that is raw or
// better, or nil.
func (n *Service) queryRecord(ctx context.Context, d *dht.IpfsDHT, nodes []peer.ID, name ipns.Name,
	raw []byte) []byte {
	messenger, err := dhtpb.NewProtocolMessenger(d.MessageSender())
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	key := string(name.RoutingKey())
	for _, held := range syncs.Parallel(nodes, func(id peer.ID) []byte {
		answer, _, _ := messenger.GetValue(ctx, id, key) // nil after an error
		held := answer.GetValue()
		if !bytes.Equal(held, raw) && (n.validate(name, held) != nil || !n.supersedes(key, held, raw)) {
			return nil
		}
		cancel() // one is enough
		return held
	}) {
		if held != nil {
			return held
		}
	}
	return nil
}
