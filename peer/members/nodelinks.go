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

// nodeLinks connect this peer's embedded node with those of the other peers.
//
// When a new process first sends a hello, this peer closes its old connections to that process's
// node, for two reasons. First, QUIC detects a dead process only after half a minute, and bitswap
// would send its only reply over the dead connection. Second, bitswap asks only selected nodes for
// rare blocks, such as those in its peering list, and ignores a node that connected before it was
// listed.
//
// Only peers with the cluster secret can send a hello or write a record, and both name their node.
// These nodes may therefore use the cluster's own block exchange, see package exchange. The
// exchange uses the private network between nodes that cannot reach each other. The node of a
// removed peer is banned, because that peer still knows the secret.
type nodeLinks struct {
	node    *core.IpfsNode
	blocks  *exchange.Exchange
	private host.Host // the host of the private network

	mu sync.Mutex
	// processes has the name of the process that last ran each node, by node ID.
	processes map[peer.ID]string
	banned    map[peer.ID]bool // nodes of removed peers
	// failingSince maps a node's ID to the time since which all connection attempts have failed.
	failingSince map[peer.ID]time.Time
}

// unreachableAfter is how long a node must be unreachable before this peer reports it, and dials it
// less often. A node that is only starting is thus not reported.
const unreachableAfter = 10 * time.Second

// newNodeLinks prepares this peer's node for connections to the other peers' nodes. If two nodes
// cannot reach each other, they exchange blocks through h, the host of the private network.
func newNodeLinks(node *core.IpfsNode, h host.Host) (*nodeLinks, error) {
	blocks, err := ipfs.Members(node)
	if err != nil {
		return nil, err
	}
	blocks.UseFallbackHost(h)
	return &nodeLinks{node: node, blocks: blocks, private: h, processes: make(map[peer.ID]string),
		banned: make(map[peer.ID]bool), failingSince: make(map[peer.ID]time.Time)}, nil
}

// noteProcess records which process runs a peer's node. If the process is new, it closes the old
// connections to that node. It holds the lock meanwhile, so that it cannot close a connection that
// a concurrent call of connect opens.
func (l *nodeLinks) noteProcess(id peer.ID, other Hello) {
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
	// If closing fails, the old connection to the node just stays open.
	_ = l.node.PeerHost.Network().ClosePeer(other.Node)
}

// admitRecorded admits a member's node before its first hello. The log may arrive sooner than that
// hello, and a restarted peer would then ask the public network for its missed pins.
func (l *nodeLinks) admitRecorded(node peer.ID, record member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.banned[node] && !l.blocks.Admitted(node) {
		l.blocks.SetEdge(node, record.Edge)
		l.blocks.Admit(node, record.ID)
	}
}

// setBanned excludes the node of a removed peer from the block exchange, or admits it again.
func (l *nodeLinks) setBanned(id, node peer.ID, removed bool) {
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
func (l *nodeLinks) connect(ctx context.Context, id peer.ID, other Hello) error {
	l.noteProcess(id, other)
	info := peer.AddrInfo{ID: other.Node}
	for _, a := range other.allNodeAddrs() {
		if addr, _ := peer.SplitAddr(a.Value()); addr != nil {
			info.Addrs = append(info.Addrs, addr)
		}
	}
	if l.hasFailed(other.Node) {
		// The node may be behind the same NAT as its peer.
		info.Addrs = withForwarded(info.Addrs, remoteIP(l.private, id))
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

// hasFailed reports whether the latest attempt to connect to a node has failed.
func (l *nodeLinks) hasFailed(node peer.ID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.failingSince[node].IsZero()
}

// unreachable reports whether this peer's node has failed to connect to the node in a hello for
// longer than unreachableAfter.
func (l *nodeLinks) unreachable(other Hello) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	since, failed := l.failingSince[other.Node]
	return failed && time.Since(since) > unreachableAfter && !l.connected(other)
}

// connected reports whether this peer's node is connected to the node in a hello.
func (l *nodeLinks) connected(other Hello) bool {
	return l.node.PeerHost.Network().Connectedness(other.Node) == network.Connected
}
