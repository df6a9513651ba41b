package members

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

// processInfoTimeout bounds the call that asks the process on a connection to identify itself. A
// process that does not reply in time counts as dead. After a power cut a peer's old connections
// are still open, so its admission after the restart is delayed by this time.
const processInfoTimeout = 3 * time.Second

// liveProcess is a process that has just replied on a connection.
type liveProcess struct {
	name string
	// started is when the process started, converted to this machine's clock.
	started time.Time
	ip      string
	conn    network.Conn
}

// processInfoOn asks the process at the other end of a connection to identify itself.
func processInfoOn(ctx context.Context, h host.Host, conn network.Conn) (ProcessInfo, error) {
	return fetchProcessInfo(ctx, link.SingleConnHost(h, conn), conn.RemotePeer())
}

// liveProcessOn identifies the process at the other end of a connection, and adds its IP address.
func liveProcessOn(ctx context.Context, h host.Host, conn network.Conn) (liveProcess, error) {
	info, err := processInfoOn(ctx, h, conn)
	if err != nil {
		return liveProcess{}, err
	}
	return liveProcess{info.Process, info.startTime(), ipOf(conn.RemoteMultiaddr()), conn}, nil
}

// processAt returns the process that replies at the addresses of a peer.
func (g *cloneGuard) processAt(ctx context.Context, at peer.AddrInfo) (liveProcess, error) {
	var process liveProcess
	err := withNewConn(ctx, g.o.Secrets, at,
		func(ctx context.Context, h host.Host, c network.Conn) (err error) {
			process, err = liveProcessOn(ctx, h, c)
			return err
		})
	return process, err
}

// withNewConn calls use with a new connection to a peer. It dials from a temporary host with a
// random ID, because a libp2p host never dials its own ID, or an ID that it is already connected
// to.
func withNewConn(ctx context.Context, secrets *link.Secrets, at peer.AddrInfo,
	use func(context.Context, host.Host, network.Conn) error) error {
	caller, err := link.OpenDialOnlyHost(libp2p.RandomIdentity, secrets)
	if err != nil {
		return err
	}
	defer caller.Close()
	caller.Peerstore().AddAddrs(at.ID, at.Addrs, peerstore.TempAddrTTL)
	conn, err := caller.Network().DialPeer(network.WithDialPeerTimeout(ctx, attemptTimeout), at.ID)
	if err != nil {
		return err
	}
	return use(ctx, caller, conn)
}

// liveProcesses returns the process behind each connection to a peer, and the connections without a
// reply. It takes no context, because a cancellation would make a slow process look dead.
func (g *cloneGuard) liveProcesses(id peer.ID) (alive []liveProcess, silent []network.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), processInfoTimeout)
	defer cancel()
	conns := g.o.Host.Network().ConnsToPeer(id)
	replies := syncs.Parallel(conns, func(conn network.Conn) liveProcess {
		// After an error, process is the zero value, and the loop below lists the connection as silent.
		process, _ := liveProcessOn(ctx, g.o.Host, conn)
		return process
	})
	for i, process := range replies {
		if process.conn == nil {
			silent = append(silent, conns[i])
		} else {
			alive = append(alive, process)
		}
	}
	return alive, silent
}

// earliest returns the process that started first. The list must not be empty.
func earliest(alive []liveProcess) liveProcess {
	return slices.MinFunc(alive, func(a, b liveProcess) int { return a.started.Compare(b.started) })
}

// ipOf returns the IP address in a multiaddr, or the whole multiaddr as text if it has none.
func ipOf(addr ma.Multiaddr) string {
	ip, err := manet.ToIP(addr)
	if err != nil {
		return addr.String()
	}
	return ip.String()
}

// comesFrom reports whether a connection's remote IP address is that of one of the given addresses.
// For a loopback address the port must match too, because every machine has that IP address.
func comesFrom(conn network.Conn, addrs []ma.Multiaddr) bool {
	remote := conn.RemoteMultiaddr()
	return slices.ContainsFunc(addrs, func(addr ma.Multiaddr) bool {
		return addr.Equal(remote) || !manet.IsIPLoopback(addr) && ipOf(addr) == ipOf(remote)
	})
}
