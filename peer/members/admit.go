package members

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// recordedTimeout bounds the call to a member's recorded address. It is short, because nobody may
// answer there after the member has moved.
const recordedTimeout = time.Second

// Admits is a [link.Check]. It admits the process that started first among those with one identity,
// if its release may be in this cluster. Raft must not hear a copy even once: copies may have
// elected a leader of their own, whose term and log would displace the cluster's.
//
// It leaves the connection of a copy open, because a greeting must tell the copy to stop.
func (p *Membership) Admits(conn network.Conn, known bool) bool {
	var recorded []ma.Multiaddr
	// A copy may connect to a starting peer before the original does, or while that reconnects.
	if id := conn.RemotePeer(); !known || p.roster.refused(id) != nil {
		book, _ := p.addressBook(context.Background()) // it fails only for a closed or damaged state
		recorded = book[id].Addrs
	}
	return p.startedFirst(conn, recorded) && p.admitsRelease(conn)
}

// startedFirst reports whether the process behind a connection is the only one with its identity,
// or the first. It looks for others on all connections, and at the given addresses.
func (p *Membership) startedFirst(conn network.Conn, addrs []ma.Multiaddr) bool {
	id := conn.RemotePeer()
	var elsewhere []liveProcess
	if len(addrs) > 0 && !comesFrom(conn, addrs) {
		ctx, cancel := context.WithTimeout(context.Background(), recordedTimeout)
		defer cancel()
		if there, err := p.processAt(ctx, peer.AddrInfo{ID: id, Addrs: addrs}); err == nil {
			elsewhere = append(elsewhere, there)
		}
	}
	conns := p.o.Host.Network().ConnsToPeer(id)
	if len(elsewhere) == 0 && slices.Equal(conns, []network.Conn{conn}) {
		return true
	}
	alive, _ := p.liveProcesses(context.Background(), conns)
	own := slices.IndexFunc(alive, func(there liveProcess) bool { return there.conn == conn })
	if own < 0 {
		return false
	}
	first := earliest(append(elsewhere, alive...))
	if first.name != alive[own].name {
		p.noteRefusal(id, alive[own], first)
		return false
	}
	return true
}

// comesFrom reports whether a connection leads to one of the addresses, or to its machine. All
// machines have the loopback address, so there the port must match.
func comesFrom(conn network.Conn, addrs []ma.Multiaddr) bool {
	remote := conn.RemoteMultiaddr()
	return slices.ContainsFunc(addrs, func(addr ma.Multiaddr) bool {
		return addr.Equal(remote) || !manet.IsIPLoopback(addr) && ipOf(addr) == ipOf(remote)
	})
}
