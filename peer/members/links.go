package members

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// links connect this peer's embedded node with those of the other peers.
//
// The first greeting from a process closes earlier connections to its node, for two reasons. First,
// QUIC detects a dead process only after half a minute, and bitswap would lose its only reply on
// the old connection. Second, bitswap asks only selected nodes for rare blocks, such as those in
// its peering list. It does not select a node that was connected before it was added to that list.
//
// Only peers with the cluster secret can greet, and a greeting names their node. These nodes may
// therefore use the cluster's own block exchange, see package exchange. Between nodes that cannot
// reach each other it uses the private network. An operator's removal bans a node, because a
// removed peer still knows the secret.
type links struct {
	node   *core.IpfsNode
	blocks *exchange.Exchange

	mu           sync.Mutex
	processes    map[peer.ID]string    // the last known process of each node
	banned       map[peer.ID]bool      // nodes of removed peers
	failingSince map[peer.ID]time.Time // since when connecting to a node has failed
}

// unreachableAfter is how long a node must be unreachable before this peer reports it, and tries to
// reach it less often. It is longer than a start.
const unreachableAfter = 10 * time.Second

// newLinks returns the links of this peer's node. h is the host of the private network.
func newLinks(node *core.IpfsNode, h host.Host) (*links, error) {
	blocks, err := ipfs.Members(node)
	if err != nil {
		return nil, err
	}
	blocks.UseFallback(h)
	return &links{node: node, blocks: blocks, processes: make(map[peer.ID]string),
		banned: make(map[peer.ID]bool), failingSince: make(map[peer.ID]time.Time)}, nil
}

// noteProcess records which process runs a peer's node. If the process is new, it closes the old
// connections to that node. Concurrent calls wait for that, so that no new connection is closed.
func (l *links) noteProcess(id peer.ID, other Hello) {
	if other.Node == "" {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if last, known := l.processes[other.Node]; known && last == other.Process {
		return
	}
	l.processes[other.Node] = other.Process
	delete(l.failingSince, other.Node)
	l.blocks.SetEdge(other.Node, other.Capacity.Edge)
	if !l.banned[other.Node] {
		defer l.blocks.Admit(other.Node, id)
	}
	_ = l.node.PeerHost.Network().ClosePeer(other.Node) // a failure leaves the old connection
}

// setBanned excludes the node of a removed peer from the block exchange, or admits it again.
func (l *links) setBanned(id, node peer.ID, removed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case removed == l.banned[node]:
	case removed:
		l.banned[node] = true
		l.blocks.Expel(node)
	default:
		delete(l.banned, node)
		l.blocks.Admit(node, id)
	}
}

// connect adds another peer's node to the peering list of this peer's node, and connects the two.
func (l *links) connect(ctx context.Context, id peer.ID, other Hello) error {
	l.noteProcess(id, other)
	info := peer.AddrInfo{ID: other.Node}
	for _, a := range other.NodeAddrs {
		if addr, _ := peer.SplitAddr(a.Value()); addr != nil {
			info.Addrs = append(info.Addrs, addr)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	err := ipfs.Join(ctx, l.node, info)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		delete(l.failingSince, other.Node)
	} else if _, failed := l.failingSince[other.Node]; !failed {
		l.failingSince[other.Node] = time.Now()
	}
	return err
}

// unreachable reports whether the nodes have been unable to connect for unreachableAfter.
func (l *links) unreachable(other Hello) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	since, failed := l.failingSince[other.Node]
	return failed && time.Since(since) > unreachableAfter && !l.connected(other)
}

// connected reports whether the nodes are connected.
func (l *links) connected(other Hello) bool {
	return l.node.PeerHost.Network().Connectedness(other.Node) == network.Connected
}
