package publicnet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ipfs/go-datastore"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

// This file keeps the node connected to outside nodes. Kubo stops dialling at four connections,
// even if they all lead to members.
//
// Promise: a cluster that has ever met outside nodes needs no bootstrapper. Each member shares some
// of them through the replicated state, which reaches new members and backups.

const (
	// minNodes is the number of connected outside nodes below which a member dials others.
	minNodes = 4
	// maxSavedNodes is the number of outside nodes that each member stores.
	maxSavedNodes = 20
	// maxDials bounds the saved nodes of one attempt.
	maxDials = 2 * maxSavedNodes

	pollEvery    = 5 * time.Second
	redialEvery  = 30 * time.Second // between attempts of a node that has some connections
	routersEvery = 30 * time.Second
	saveEvery    = time.Hour
	dialTimeout  = 10 * time.Second
)

// outsideNodes returns the outside nodes in the table of the DHT, in random order, and how many of
// them are connected. A private node has none.
func outsideNodes(node *core.IpfsNode) (known []peer.ID, connected int) {
	if node.DHT == nil || node.DHT.WAN == nil {
		return nil, 0
	}
	for _, id := range node.DHT.WAN.RoutingTable().ListPeers() {
		if ipfs.IsMember(node, id) {
			continue
		}
		known = append(known, id)
		if node.PeerHost.Network().Connectedness(id) == network.Connected {
			connected++
		}
	}
	rand.Shuffle(len(known), func(i, j int) { known[i], known[j] = known[j], known[i] })
	return known, connected
}

// addressesOf returns the public addresses of some of the nodes.
func addressesOf(node *core.IpfsNode, ids []peer.ID) (found []peer.AddrInfo) {
	for _, id := range ids {
		if addrs := reach.Direct(node.Peerstore.Addrs(id)); len(addrs) > 0 && len(found) < maxSavedNodes {
			found = append(found, peer.AddrInfo{ID: id, Addrs: addrs})
		}
	}
	return found
}

// stayJoined keeps the node connected until ctx ends.
func (s *Service) stayJoined(ctx context.Context) {
	var dialed, asked, saved time.Time
	savedNodes := 0
	ctx, loop := loops.Start(ctx, "stay in the public network", loops.Quick)
	defer loop.Stop()
	for wait := time.Second; loop.Tick(ctx, wait); wait = pollEvery {
		var err error
		known, connected := outsideNodes(s.o.Node)
		if connected == 0 || connected < minNodes && time.Since(dialed) > redialEvery {
			dialed = time.Now()
			err = s.reconnect(ctx, known)
			known, connected = outsideNodes(s.o.Node)
		}
		if connected == 0 && time.Since(asked) > routersEvery {
			asked = time.Now()
			err = errors.Join(err, s.dialFromRouters(ctx))
		}
		some := addressesOf(s.o.Node, known)
		if connected > 0 && (len(some) > savedNodes || time.Since(saved) > saveEvery) {
			failure := s.saveNodes(ctx, some)
			if err = errors.Join(err, failure); failure == nil {
				saved, savedNodes = time.Now(), len(some)
			}
		}
		if connected == 0 { // some dials always fail
			loop.Fail(err)
		}
		if err != nil && ctx.Err() == nil {
			s.o.Logger.Debug("cannot keep the connection with the public network; retrying",
				"connected", connected, "error", err)
		}
	}
}

// table holds the addresses that each member has stored, by the member's ID.
func (s *Service) table() records.Table[[]string] {
	return records.Table[[]string]{State: s.o.Values, Prefix: space.Public + "/",
		Codec: records.JSON[[]string](0)}
}

// saveNodes shares some outside nodes. Previously saved ones fill the list, so that an outage
// erases nothing. A full list replaces the lists of former members.
func (s *Service) saveNodes(ctx context.Context, nodes []peer.AddrInfo) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout) // a cluster without a leader must still dial
	defer cancel()
	stored, err := s.table().Readable(ctx, func(records.UnreadableRecord) {})
	if err != nil {
		return err
	}
	members, err := s.o.Members.MemberNames(ctx)
	if err != nil {
		return err
	}
	full := len(nodes) == maxSavedNodes
	var ops []pinset.Op
	for _, r := range stored {
		id, _ := peer.Decode(r.ID) // an invalid ID is no member
		if _, member := members[id]; !member && full {
			ops = append(ops, pinset.DelValueOp(s.table().Prefix+r.ID))
		} else if id == s.o.Members.ID() {
			earlier, _ := kuboconfig.ParseBootstrapPeers(r.Value) // an invalid list is replaced
			nodes = append(nodes, earlier...)
		}
	}
	nodes = s.distinctOutsiders(nodes)
	list := kuboconfig.BootstrapPeerStrings(nodes[:min(len(nodes), maxSavedNodes)])
	ops = append(ops, s.table().Put(s.o.Members.ID().String(), list))
	return records.Commit(ctx, s.o.Values, ops...)
}

// distinctOutsiders removes members and repeated nodes from a list.
func (s *Service) distinctOutsiders(nodes []peer.AddrInfo) []peer.AddrInfo {
	seen := make(map[peer.ID]bool)
	return slices.DeleteFunc(nodes, func(n peer.AddrInfo) bool {
		repeated := seen[n.ID]
		seen[n.ID] = true
		return repeated || ipfs.IsMember(s.o.Node, n.ID)
	})
}

// reconnect dials the bootstrappers, and some of the known and the saved nodes.
func (s *Service) reconnect(ctx context.Context, known []peer.ID) error {
	stored, faults := s.storedNodes(ctx)
	nodes := s.distinctOutsiders(append(addressesOf(s.o.Node, known), stored...))
	rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	var bootstrappers []peer.AddrInfo
	conf, err := s.o.Node.Repo.Config()
	if err == nil {
		bootstrappers, err = conf.BootstrapPeersWithAutoConf()
	}
	s.dial(ctx, append(bootstrappers, nodes[:min(len(nodes), maxDials)]...))
	return errors.Join(faults, err)
}

// dial connects to nodes, of which many may be gone.
func (s *Service) dial(ctx context.Context, nodes []peer.AddrInfo) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	syncs.Parallel(nodes, func(n peer.AddrInfo) error {
		return ipfs.ConnectNow(ctx, s.o.Node.PeerHost, n)
	})
}

// storedNodes returns the stored nodes of all members, and the ones in kubo's own file. It reads
// this peer's applied state, so it works without a leader.
func (s *Service) storedNodes(ctx context.Context) ([]peer.AddrInfo, error) {
	var faults error
	stored, err := s.table().Readable(consensus.WithStale(ctx), func(u records.UnreadableRecord) {
		faults = errors.Join(faults, u.Err)
	})
	if err != nil {
		return nil, fmt.Errorf("recall public nodes: %w", err)
	}
	var all []string
	for _, r := range stored {
		all = append(all, r.Value...)
	}
	kubos, err := s.o.Node.Repo.Datastore().Get(ctx, core.TempBootstrapPeersKey)
	if err == nil {
		var some []string
		faults = errors.Join(faults, json.Unmarshal(kubos, &some))
		all = append(all, some...)
	} else if !errors.Is(err, datastore.ErrNotFound) {
		return nil, fmt.Errorf("recall public nodes: %w", err)
	}
	infos, err := kuboconfig.ParseBootstrapPeers(all)
	return infos, errors.Join(faults, err)
}
