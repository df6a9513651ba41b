package rpc

import (
	"errors"
	"net/http"
	"strings"

	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/commands"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/commands/cmdenv"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/proxy/fault"
)

// This file keeps commands from cutting the members' nodes off from each other.

var errMemberNode = errors.New("it is the node of a member, and members stay connected; " +
	`use "underlay peers rm" to remove one`)

// guardPeering refuses swarm/peering/rm if it names a member's node.
func guardPeering(original cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		node, err := cmdenv.GetNode(env)
		if err != nil {
			return err
		}
		for _, arg := range req.Arguments {
			if id, err := peer.Decode(arg); err == nil && ipfs.IsMember(node, id) {
				return NoteFailure(req.Context,
					fault.Errorf(http.StatusForbidden, "remove %s: %w", id, errMemberNode))
			}
		}
		return original(req, res, env)
	}
}

// guardProtocols refuses p2p/listen for the protocols between members.
func guardProtocols(original cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		if name := req.Arguments[0]; strings.HasPrefix(name, "/underlay/") {
			return NoteFailure(req.Context, fault.Errorf(http.StatusForbidden,
				"listen for %s: the members use the protocols under /underlay/; choose another name", name))
		}
		return original(req, res, env)
	}
}

// guardConnections makes swarm/disconnect report a failure for each member's node. The arguments
// would not show these nodes, because a DNS name may resolve to one.
func guardConnections(original cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		node, err := cmdenv.GetNode(env)
		if err != nil {
			return err
		}
		guarded := ipfs.CopyNode(node)
		guarded.PeerHost = guardedHost{node.PeerHost, node}
		return original(req, res,
			&commands.Context{ConstructNode: func() (*core.IpfsNode, error) { return guarded, nil }})
	}
}

// guardedHost is a host that cannot close its connections to members.
type guardedHost struct {
	host.Host
	node *core.IpfsNode
}

// Network implements host.Host.
func (h guardedHost) Network() network.Network { return guardedNetwork{h.Host.Network(), h.node} }

type guardedNetwork struct {
	network.Network
	node *core.IpfsNode
}

// ClosePeer implements network.Network.
func (n guardedNetwork) ClosePeer(id peer.ID) error {
	if ipfs.IsMember(n.node, id) {
		return errMemberNode
	}
	return n.Network.ClosePeer(id)
}

// ConnsToPeer implements network.Network.
func (n guardedNetwork) ConnsToPeer(id peer.ID) (conns []network.Conn) {
	for _, conn := range n.Network.ConnsToPeer(id) {
		if ipfs.IsMember(n.node, id) {
			conn = memberConn{conn}
		}
		conns = append(conns, conn)
	}
	return conns
}

type memberConn struct{ network.Conn }

// Close implements network.Conn.
func (memberConn) Close() error { return errMemberNode }
