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
func (s *Service) network() *dht.IpfsDHT {
	switch both := s.o.Node.DHT; {
	case both == nil || both.WAN == nil:
		return nil
	case s.o.Public || both.WANActive():
		return both.WAN
	default:
		return both.LAN
	}
}

// externalNodes removes the members' nodes from a list.
func (s *Service) externalNodes(ctx context.Context, nodes []peer.ID) []peer.ID {
	nodes = slices.DeleteFunc(nodes, func(id peer.ID) bool { return ipfs.IsMember(s.o.Node, id) })
	if len(nodes) == 0 {
		return nil
	}
	known := s.o.Nodes(ctx) // a member is admitted only after its hello
	return slices.DeleteFunc(nodes, func(id peer.ID) bool { return slices.Contains(known, id) })
}

// hasExternalNodes reports whether the node's DHT has a node outside the cluster.
func (s *Service) hasExternalNodes(ctx context.Context) bool {
	d := s.network()
	return d != nil && len(s.externalNodes(ctx, d.RoutingTable().ListPeers())) > 0
}

// expectsExternalNodes reports whether the settings make the node a part of a wider DHT.
func (s *Service) expectsExternalNodes() bool {
	if s.network() == nil {
		return false
	}
	conf, err := s.o.Node.Repo.Config()
	return s.o.Public || err == nil && len(conf.Bootstrap) > 0
}

// storeExternally sends a record to the network, unless an outside node has it or a better one. It
// returns the record that such a node has afterwards, or nil. The node must have a DHT.
func (s *Service) storeExternally(ctx context.Context, name ipns.Name, raw []byte) []byte {
	d := s.network()
	limited, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	// After an error the list has the nodes that were found until then.
	nodes, _ := d.GetClosestPeers(limited, string(name.RoutingKey()))
	nodes = s.externalNodes(ctx, nodes)
	if held := s.queryRecord(ctx, d, nodes, name, raw); held != nil {
		return held
	}
	s.send(ctx, name, raw)
	return s.queryRecord(ctx, d, nodes, name, raw)
}

// queryRecord asks nodes for the record of a name. It returns the first reply that is raw or
// better, or nil.
func (s *Service) queryRecord(ctx context.Context, d *dht.IpfsDHT, nodes []peer.ID, name ipns.Name,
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
		if !bytes.Equal(held, raw) && (s.validate(name, held) != nil || !s.supersedes(key, held, raw)) {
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
